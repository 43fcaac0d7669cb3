export interface Acknowledgement {
  readonly atMs: number;
  readonly partition: number;
}

/** The kill of a broker. */
export interface KillPeriod {
  readonly killedMs: number;
  /**
   * The time at which all lines that were sent after the kill had been acknowledged. Later, nothing was sent for a
   * while.
   */
  readonly untilMs: number;
  /** Partitions that the killed broker led. Acknowledgements of other partitions would hide the pause. */
  readonly partitions: ReadonlySet<number>;
}

/**
 * The longest pause in the acknowledgements of one partition that ended after the kill, in milliseconds. Undefined if
 * none of the partitions acknowledged anything afterwards.
 */
export function pauseAfter(
  { killedMs, untilMs, partitions }: KillPeriod,
  acknowledgements: readonly Acknowledgement[],
): number | undefined {
  const last = new Map<number, number>();
  let longest: number | undefined;
  for (const { atMs, partition } of acknowledgements) {
    if (!partitions.has(partition) || atMs > untilMs) continue;
    // For a partition without earlier acknowledgements, the pause begins at the kill.
    if (atMs > killedMs) longest = Math.max(longest ?? 0, atMs - (last.get(partition) ?? killedMs));
    last.set(partition, atMs);
  }
  return longest;
}
