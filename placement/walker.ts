import { followLayout, reasonsOf, type Run } from './follow.ts';
import type { Reasons } from './layout/index.ts';
import { vacancyKey, type LastLayout, type Vacancies } from './memo.ts';
import { resourceKey } from './model/index.ts';
import { givesLeaders, needsLayout } from './solver.ts';
import {
  advanceMovesInFlight,
  giveOwners,
  listWithoutOwners,
  spreadSuspects,
  startUrgentHandOvers,
  vacancies,
  type Pass,
} from './walk/index.ts';

/** What a pass knows of the layouts, which are computed elsewhere. */
export interface LayoutProgress {
  /** It is `null` before the first layout, and while another is computed or written. */
  readonly last: LastLayout | null;
  /** Whether the next layout is late, is being written after that, or has been put off until the shards are served again. */
  readonly delay?: 'late' | 'writing' | 'postponed';
  /** The serial of the last event that the layout under way has read, once it has read the rows. */
  readonly answers?: number;
}

/** Takes the steps of one cluster that need no new layout. It promotes no copy of a durable shard. */
export class Walker {
  #reasons: Reasons | null = null;
  /** The id of the stored layout at the last walk, and whether it was current. */
  #followed = '';
  /** The last search for owners that has found none, which need not be repeated until something changes. */
  #vainSearch: { readonly key: string; readonly untilMs: number } | null = null;

  /** Decides the next steps towards the stored layout, and whether a new one is needed. */
  walk(pass: Pass, { last, delay, answers }: LayoutProgress): Run {
    const vacant = vacancies(pass);
    this.takeUrgentSteps(pass, vacant, delay === 'late' || delay === 'postponed');
    const awaited = needsLayout(pass, vacant, last) ? (delay ?? 'due') : undefined;
    // The reasons count the rows from which the stored layout has started.
    const followed = `${pass.cluster.facts.layout?.id} ${awaited === undefined}`;
    if (followed !== this.#followed) this.#reasons = null;
    this.#followed = followed;
    pass.wakeAt(last?.expiresAtMs ?? 0);
    const explainer = (): Reasons => (this.#reasons ??= reasonsOf(pass));
    return followLayout(pass, { awaited, answers, relieves: true, explainer });
  }

  takeUrgentSteps(pass: Pass, vacant: ReturnType<typeof vacancies>, isLayoutLate: boolean): void {
    advanceMovesInFlight(pass, vacant);
    spreadSuspects(pass, vacant);
    this.#giveOwners(pass, vacant, isLayoutLate);
    startUrgentHandOvers(pass);
  }

  /** Frees all that refers to the rows. */
  forgetRows(): void {
    this.#reasons = null;
  }

  #giveOwners(pass: Pass, vacant: Vacancies, isLayoutLate: boolean): void {
    const resources = listWithoutOwners(pass, vacant, isLayoutLate);
    const keys = [resources.lost, resources.fresh].map((each) => each.map(resourceKey));
    if (keys.flat().length === 0) return;
    const { layout, policy } = pass.cluster.facts;
    const key = JSON.stringify([keys, layout?.id, policy, vacancyKey(pass, vacant, false)]);
    if (this.#vainSearch?.key !== key || pass.nowMs >= this.#vainSearch.untilMs) {
      const untilMs = giveOwners(pass, resources, vacant);
      this.#vainSearch = givesLeaders(pass) ? null : { key, untilMs };
    }
    pass.wakeAt(this.#vainSearch?.untilMs ?? 0);
  }
}
