/** The assumed speed of a broker without a throttle: a network of 1 Gbit/s. */
const BYTES_PER_SECOND_UNLIMITED = 100_000_000;
/** The time that a move adds to a plan besides its bytes, given that several moves run at once. */
const MOVE_MS = 30;
const PLAN_MS = 1_000;

export interface Work {
  readonly moves: number;
  /**
   * The most bytes that one broker sends, and that one receives. The brokers work at the same time, so the busiest one
   * decides.
   */
  readonly sentBytesMax: number;
  readonly receivedBytesMax: number;
}

/** @param bytesPerSecond the throttle, which applies to the senders; 0 means none */
export function estimateDurationMs({ moves, sentBytesMax, receivedBytesMax }: Work, bytesPerSecond: number): number {
  if (moves === 0) return 0;
  const throttledSeconds = bytesPerSecond === 0 ? 0 : sentBytesMax / bytesPerSecond;
  const seconds = Math.max(throttledSeconds, Math.max(sentBytesMax, receivedBytesMax) / BYTES_PER_SECOND_UNLIMITED);
  return Math.round(PLAN_MS + moves * MOVE_MS + 1_000 * seconds);
}
