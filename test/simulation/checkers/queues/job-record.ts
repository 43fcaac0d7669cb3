/**
 * A committed record of a topic with queue groups. Times are cluster times from its record index; 0 means that one is
 * not set.
 */
export interface JobRecord {
  readonly offset: number;
  readonly value: string;
  readonly key: string | undefined;
  /** See `lots.ts`. */
  readonly lot?: number;
  readonly priority: number;
  readonly dueMs: number;
  readonly expiresMs: number;
  readonly jobId: string;
  readonly uniqueUntilMs: number;
  readonly isDuplicate: boolean;
}

/** The true time, and how far cluster time may differ from it. Both bounds are infinite if several clocks are wrong. */
export interface TrueTime {
  /** Milliseconds since 1970. */
  nowMs(): number;
  readonly aheadMsMax: number;
  /** Much larger than `aheadMsMax`, because a delayed message makes the clock of its sender appear slow. */
  readonly behindMsMax: number;
}

/** Whether no broker can believe yet that this time has come. */
export const isInFuture = (timeMs: number, time: TrueTime): boolean => timeMs > time.nowMs() + time.aheadMsMax;
