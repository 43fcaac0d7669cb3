import { MIB } from "../../../base/limits.ts";

/** The size of the small logs of all open replicas together. They stay in memory. */
const SMALL_LOGS_BYTES_MAX = 64 * MIB;
/** A log may take this share of the free room. The largest logs therefore move out first when the room gets full. */
const FREE_SHARE = 1 / 1_024;

/** Decides which logs are small: those within `disk.smallLogBytesMax` and within their share of the free room. */
export class SmallRoom {
  readonly #logBytesMax: number;
  usedBytes = 0;

  constructor(logBytesMax: number) {
    this.#logBytesMax = logBytesMax;
  }

  holds(logBytes: number): boolean {
    return logBytes <= Math.min(this.#logBytesMax, (SMALL_LOGS_BYTES_MAX - this.usedBytes) * FREE_SHARE);
  }
}
