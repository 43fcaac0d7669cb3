/** Reads the processor time of each thread of this process from Linux's `/proc`. */
import { existsSync, opendirSync, readFileSync } from "node:fs";
import type { ThreadKind, ThreadTime } from "./probe-messages.ts";

const TASKS = "/proc/self/task";
const TICKS_PER_SECOND = 100;
/** Node 20 does not name its threads. After the main thread it starts a scheduler and four workers for V8. */
const V8_THREADS = 5;

export type ThreadTimes = ReadonlyMap<string, ThreadTime>;

/** Returns the times since the start of each thread, by its id. Empty on other systems. */
export function readThreadTimes(): ThreadTimes {
  const times = new Map<string, ThreadTime>();
  if (!existsSync(TASKS)) return times;
  // Unlike `readdirSync`, this keeps the order in which the threads were started.
  const folder = opendirSync(TASKS);
  for (let entry = folder.readSync(); entry !== null; entry = folder.readSync()) {
    try {
      times.set(entry.name, parseThreadTime(readFileSync(`${TASKS}/${entry.name}/stat`, "utf8"), times.size));
    } catch {
      // The thread has just ended. Its time remains part of the time of the process.
    }
  }
  folder.closeSync();
  return times;
}

/** @param position of the thread in the order of their starts */
export function parseThreadTime(stat: string, position: number): ThreadTime {
  const nameEnd = stat.lastIndexOf(")");
  const fields = stat.slice(nameEnd + 2).split(" ");
  const isProfiler = stat.slice(0, nameEnd).includes("ProfEvntProc");
  const kind: ThreadKind =
    position === 0 ? "event loop" : isProfiler ? "profiler" : position <= V8_THREADS ? "V8" : "pool";
  return {
    kind,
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
