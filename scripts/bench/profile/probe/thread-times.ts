/** Reads the processor time of each thread of this process from Linux's `/proc`. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import type { ThreadKind, ThreadTime } from "./probe-messages.ts";

const TASKS = "/proc/self/task";
const TICKS_PER_SECOND = 100;
/** Parts of the names of threads. All others count as the pool. */
const KINDS: readonly (readonly [name: RegExp, kind: ThreadKind])[] = [
  [/MainThread/, "event loop"],
  [/ProfEvntProc/, "profiler"],
  [/V8Worker|DelayedTask/, "V8"],
];

export type ThreadTimes = ReadonlyMap<string, ThreadTime>;

/** Returns the times since the start of each thread, by its id. Empty on other systems. */
export function readThreadTimes(): ThreadTimes {
  const times = new Map<string, ThreadTime>();
  if (!existsSync(TASKS)) return times;
  for (const id of readdirSync(TASKS)) {
    try {
      times.set(id, parseThreadTime(readFileSync(`${TASKS}/${id}/stat`, "utf8")));
    } catch {
      // The thread has just ended. Its time remains part of the time of the process.
    }
  }
  return times;
}

export function parseThreadTime(stat: string): ThreadTime {
  const nameEnd = stat.lastIndexOf(")");
  const fields = stat.slice(nameEnd + 2).split(" ");
  const name = stat.slice(0, nameEnd);
  return {
    kind: KINDS.find(([pattern]) => pattern.test(name))?.[1] ?? "pool",
    userSeconds: Number(fields[11]) / TICKS_PER_SECOND,
    kernelSeconds: Number(fields[12]) / TICKS_PER_SECOND,
  };
}

export const threadTimesBetween = (from: ThreadTimes, to: ThreadTimes): ThreadTime[] =>
  [...to].map(([id, { kind, userSeconds, kernelSeconds }]) => ({
    kind,
    userSeconds: userSeconds - (from.get(id)?.userSeconds ?? 0),
    kernelSeconds: kernelSeconds - (from.get(id)?.kernelSeconds ?? 0),
  }));
