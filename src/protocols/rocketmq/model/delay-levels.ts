import { queueLimits } from "../../../base/limits.ts";
import type { Setting } from "../../../base/settings/kinds.ts";

const UNITS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000 } as const;
const LEVELS_MAX = 1_000;
const DEFAULT = "1s 5s 10s 30s 1m 2m 3m 4m 5m 6m 7m 8m 9m 10m 20m 30m 1h 2h";

function msOf(text: string): number {
  const [, count, unit] = /^(\d+)([smhd])$/.exec(text) ?? [];
  return unit === undefined ? 0 : Number(count) * UNITS[unit as keyof typeof UNITS];
}

function textOf(ms: number): string {
  const [unit, unitMs] = Object.entries(UNITS).find(([, each]) => ms % each === 0) ?? ["s", UNITS.s];
  return `${ms / unitMs}${unit}`;
}

/** In milliseconds. It takes the value of RocketMQ's `messageDelayLevel` as it is. */
export const delayLevels: Setting<readonly number[]> = {
  accepts: "durations such as 5s, 2m, 1h or 7d, separated by spaces",
  default: DEFAULT.split(" ").map(msOf),
  doc: "Delays of the levels 1, 2 and so on, for Remoting producers and for retries.",
  parse(raw) {
    const texts = (Array.isArray(raw) ? raw.join(" ") : String(raw)).trim().split(/[\s,]+/);
    const invalid = texts.find((text) => msOf(text) === 0 || msOf(text) > queueLimits.delayMs);
    if (invalid !== undefined) return { problem: `has ${JSON.stringify(invalid)}, which is no delay from 1s to 366d` };
    return texts.length > LEVELS_MAX ? { problem: `has more than ${LEVELS_MAX} levels` } : { value: texts.map(msOf) };
  },
  show: (levels) => levels.map(textOf).join(" "),
};

/** Levels count from 1. One above the last counts as the last. */
export const delayOfLevel = (levels: readonly number[], level: number): number =>
  levels[Math.min(level, levels.length) - 1] ?? 0;
