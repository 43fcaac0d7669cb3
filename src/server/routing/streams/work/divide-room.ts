/** What one leader has of a worker's room. */
export interface RoomClaim {
  readonly credit: number;
  /** The number of jobs that may still arrive, at least `credit`. */
  readonly claimed: number;
  /** Whether jobs wait for credit now, and whether they did at the last division. */
  readonly isWaiting: boolean;
  readonly wasWaiting: boolean;
  /** Whether the waiting jobs have the priority whose turn it is. */
  readonly isChosen: boolean;
  /** The time at which the last jobs have arrived. */
  readonly servedMs: number;
}

/**
 * Returns the new credit of each leader. No credit rises unless the room covers all jobs that may then arrive, so
 * credit that is taken from one leader reaches another in a later division, after the recall is answered.
 *
 * While jobs wait, the chosen leaders take turns and the idle ones return their credit. Otherwise the credit is spread
 * over all leaders, so that a new job needs no further message. If there is too little for all, it stays with those
 * that had the last jobs.
 */
export function divideRoom(room: number, claims: readonly RoomClaim[]): Map<RoomClaim, number> {
  const chosen = claims.filter(({ isChosen }) => isChosen).sort((a, b) => a.servedMs - b.servedMs);
  const isIdle = chosen.length === 0;
  const recipients = isIdle ? claims.toSorted((a, b) => b.servedMs - a.servedMs) : chosen;
  const shareAt = (at: number): number => Math.ceil((room - (isIdle ? at : 0)) / recipients.length);
  const credits = new Map<RoomClaim, number>();
  let left = room;
  for (const [at, claim] of (isIdle ? recipients : claims).entries()) {
    const creditMax = claim.isWaiting ? room : !isIdle ? 0 : claim.wasWaiting ? shareAt(at) : room;
    const kept = Math.max(0, Math.min(claim.credit, creditMax, left));
    credits.set(claim, kept);
    left -= kept;
  }
  let free = claims.reduce((rest, { claimed }) => rest - claimed, room);
  for (const [at, claim] of recipients.entries()) {
    const kept = credits.get(claim) ?? 0;
    const added = Math.max(0, Math.min(shareAt(at) - kept, free));
    credits.set(claim, kept + added);
    free -= added;
  }
  return credits;
}
