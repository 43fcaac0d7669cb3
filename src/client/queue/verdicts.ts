/**
 * What the cluster has made of a handler's result.
 * - `accepted`: the result counts.
 * - `late`: the lease had ended, but nobody had got the job since, so it counts as done.
 * - `lost`: the result does not count, and the job runs or has run again.
 * - `unknown`: the worker has closed before the answer, or the job had gone on when the result was sent for the second
 *   time.
 */
export type JobVerdict = "accepted" | "late" | "lost" | "unknown";

/**
 * The verdicts on the jobs of one settlement. A job refers to them, and not the other way round, so that it can be
 * collected when its handler ends.
 *
 * @internal
 */
export class Verdicts {
  #of: ((offset: number) => JobVerdict) | undefined;
  readonly #waiting: { readonly offset: number; readonly tell: (verdict: JobVerdict) => void }[] = [];

  whenKnown(offset: number, tell: (verdict: JobVerdict) => void): void {
    if (this.#of === undefined) this.#waiting.push({ offset, tell });
    else tell(this.#of(offset));
  }

  set(of: (offset: number) => JobVerdict): void {
    this.#of = of;
    for (const { offset, tell } of this.#waiting.splice(0)) tell(of(offset));
  }
}
