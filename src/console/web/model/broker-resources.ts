/** The resources of brokers, for the page and for `quire top`. */
import type { BrokerStatistics } from "../../../client/index.ts";
import { formatBytes, formatDuration, formatShare } from "./format.ts";

/** A quantity by which brokers are compared. Differences below `least` do not matter. */
export interface Quantity {
  readonly title: string;
  readonly series: string;
  readonly least: number;
  readonly read: (broker: BrokerStatistics) => number | undefined;
  readonly format: (value: number | null | undefined) => string;
}

export const QUANTITIES: readonly Quantity[] = [
  { title: "Disk sync", series: "sync_ms", least: 20, read: ({ syncMs }) => syncMs, format: formatDuration },
  {
    title: "Event loop",
    series: "event_loop_delay_ms",
    least: 50,
    read: ({ eventLoopDelayMs }) => eventLoopDelayMs,
    format: formatDuration,
  },
  { title: "Processor", series: "cpu", least: 0.5, read: ({ cpu }) => cpu, format: formatShare },
  { title: "Memory", series: "memory_bytes", least: 5e8, read: ({ memoryBytes }) => memoryBytes, format: formatBytes },
];

/** Above this share, the disk counts as nearly full. */
const NEARLY_FULL = 0.85;
const SOON_MS = 3 * 86_400_000;

export interface DiskUse {
  /** The used share of the disk, 0 to 1. */
  readonly used: number;
  readonly freeBytes: number;
  /** Whether the disk is nearly full, or will soon be full. */
  readonly isUrgent: boolean;
}

/** Returns undefined if the size of the disk is unknown. */
export function diskUse({ diskBytes, diskFreeBytes, diskFullInMs }: BrokerStatistics): DiskUse | undefined {
  if (diskBytes === undefined || diskFreeBytes === undefined || diskBytes === 0) return undefined;
  const used = 1 - diskFreeBytes / diskBytes;
  return {
    used,
    freeBytes: diskFreeBytes,
    isUrgent: used > NEARLY_FULL || (diskFullInMs !== undefined && diskFullInMs < SOON_MS),
  };
}
