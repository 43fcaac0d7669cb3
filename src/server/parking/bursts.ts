/** A burst opens at least this share of `openReplicasMax` within `idleMs`. */
const BURST_SHARE = 1 / 10;

/**
 * Recognizes that many replicas are being opened, as for a new topic or a transaction over all partitions. Parking
 * would then take the time for which clients wait, and close replicas that the same clients need next.
 */
export class Bursts {
  #base = { openings: 0, atMs: Number.NEGATIVE_INFINITY };
  #burstMs = Number.NEGATIVE_INFINITY;

  /**
   * Returns whether a burst is in progress, or has ended within `idleMs`.
   *
   * @param now a count that rises with each opening, and the monotonic time
   */
  observe(
    now: { readonly openings: number; readonly atMs: number },
    { openReplicasMax, idleMs }: { readonly openReplicasMax: number; readonly idleMs: number },
  ): boolean {
    const isBurst = now.openings - this.#base.openings > BURST_SHARE * openReplicasMax;
    if (isBurst) this.#burstMs = now.atMs;
    if (isBurst || now.atMs - this.#base.atMs >= idleMs) this.#base = now;
    return now.atMs - this.#burstMs < idleMs;
  }
}
