import type { PlanSummary } from '../planner/plan-summary.ts';
import { FinishEstimate } from './finish-estimate.ts';

/** The circumstances in which a plan was made. */
interface Moment {
  /** The id of the layout that the plan moves the shards towards. */
  readonly layoutId: number | undefined;
  /** The number of moves in flight. */
  readonly inFlight: number;
  /** Cluster time, ms. */
  readonly atMs: number;
}

/** Estimates when the layout will be reached, from the pace at which the remaining moves decrease. */
export class TimeLeft {
  readonly #leaderMoves = new FinishEstimate();
  readonly #copies = new FinishEstimate();
  readonly #bytes = new FinishEstimate();
  #plan: PlanSummary | null = null;
  #layoutId: number | undefined;

  /** Updates the estimate. Call it with the plan of every pass. */
  note(plan: PlanSummary, { layoutId, inFlight, atMs }: Moment): void {
    const { bytesLeft = 0, left } = plan;
    const wasBusy = inFlight > 0 || (this.#plan?.steps ?? 0) > 0;
    const isMoving = wasBusy && layoutId === this.#layoutId;
    this.#leaderMoves.note({ atMs, left: left.leaderMoves, isMoving });
    this.#copies.note({ atMs, left: left.copies, isMoving });
    if (left.copies === this.#plan?.left.copies) this.#bytes.revise(bytesLeft);
    this.#bytes.note({ atMs, left: bytesLeft, isMoving });
    this.#plan = plan;
    this.#layoutId = layoutId;
  }

  /**
   * Returns the time left, ms. Returns `null` if moves are being kept from starting, or if no move has
   * finished yet.
   */
  ms(nowMs: number): number | null {
    const plan = this.#plan;
    const isHeld = plan?.hold !== null && plan?.left.optional !== 0;
    const isStopped = plan?.stops?.some(({ needed, optional }) => needed + optional > 0) === true;
    if (plan?.pending !== null || isHeld || isStopped) return null;
    const leadersMs = this.#leaderMoves.leftMs(nowMs);
    const copiesMs = (plan.bytesLeft === undefined ? this.#copies : this.#bytes).leftMs(nowMs);
    // Hand-overs run beside the copies, and some hand-overs wait for a copy. So while copies are left, their
    // estimate alone will do.
    if (copiesMs === null || (leadersMs === null && copiesMs === 0)) return null;
    return Math.max(leadersMs ?? 0, copiesMs);
  }
}
