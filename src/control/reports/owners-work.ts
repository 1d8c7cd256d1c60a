import type { Move, Reports } from '../../../placement/model/index.ts';
import type { AssignmentRow } from '../../state/index.ts';

/** A trial avoids the shards that were busy, until no move has waited for this long. So it tries each shard only once, ms. */
const BUSY_MS = 60_000;

interface Said {
  readonly move: Pick<Move, 'to' | 'startedAtMs'>;
  readonly work: 'idle' | 'busy';
}

/** What owners have said about the work for which their moves wait. They repeat it with each heartbeat, so a new Raft leader learns it too. */
export class OwnersWork {
  readonly #said = new Map<string, Said>();
  #lastBusyAtMs = -Infinity;

  /** Returns whether the report is news. */
  note({ shard, move }: AssignmentRow, work: Said['work'], nowMs: number): boolean {
    const before = this.#said.get(shard);
    this.#said.set(shard, { move: move!, work });
    if (work === 'busy') this.#lastBusyAtMs = nowMs;
    return before?.work !== work || !isAbout(before, move);
  }

  forPlanner(
    rows: ReadonlyMap<string, AssignmentRow>,
    nowMs: number,
  ): Pick<Reports, 'ownersWork' | 'latelyBusy'> {
    if (this.#said.size === 0) return {};
    const ownersWork = new Map<string, Said['work']>();
    const latelyBusy = new Set<string>();
    for (const [shard, said] of this.#said) {
      if (isAbout(said, rows.get(shard)?.move)) ownersWork.set(shard, said.work);
      else if (said.work === 'idle' || nowMs - this.#lastBusyAtMs >= BUSY_MS) this.#said.delete(shard);
      if (said.work === 'busy') latelyBusy.add(shard);
    }
    return { ownersWork, latelyBusy };
  }
}

function isAbout({ move: known }: Said, move: Move | null | undefined): boolean {
  return move?.awaitsWork === true && move.to === known.to && move.startedAtMs === known.startedAtMs;
}
