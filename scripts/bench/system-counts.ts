/** The counts that Linux keeps about any process. Each is NaN where the system does not offer it. */
import { spawn } from "node:child_process";
import { existsSync, readdirSync, readFileSync } from "node:fs";

const EVENTS = {
  systemCalls: "raw_syscalls:sys_enter",
  socketWrites: "sock:sock_send_length",
  fsyncs: "syscalls:sys_enter_fsync",
  fdatasyncs: "syscalls:sys_enter_fdatasync",
  msyncs: "syscalls:sys_enter_msync",
};

export type SystemCounts = Readonly<Record<"systemCalls" | "socketWrites" | "syncs" | "wakeUps", number>>;

/** Starts to count in all threads of the processes. The returned function ends that. */
export async function startSystemCounts(pids: readonly number[]): Promise<() => Promise<SystemCounts>> {
  const stopPerf = await startPerf(pids);
  const before = wakeUpsByThread(pids);
  return async () => {
    const wakeUps = [...wakeUpsByThread(pids)].reduce(
      (sum, [thread, count]) => sum + count - (before.get(thread) ?? 0),
      0,
    );
    const report = await stopPerf();
    const countOf = (event: string): number => Number(new RegExp(`^(\\d+),,${event}[,:]`, "m").exec(report)?.[1]);
    return {
      systemCalls: countOf(EVENTS.systemCalls),
      socketWrites: countOf(EVENTS.socketWrites),
      syncs: countOf(EVENTS.fsyncs) + countOf(EVENTS.fdatasyncs) + countOf(EVENTS.msyncs),
      wakeUps: before.size > 0 ? wakeUps : Number.NaN,
    };
  };
}

/** The returned function resolves with perf's report, which has no counts if perf is missing or not permitted. */
async function startPerf(pids: readonly number[]): Promise<() => Promise<string>> {
  // perf counts while its command runs. The command reports its start, and ends with its input, also if this process is
  // killed.
  const perf = spawn("perf", [
    "stat",
    "-x,",
    "-e",
    Object.values(EVENTS).join(),
    "-p",
    pids.join(),
    "--",
    "sh",
    "-c",
    "echo; exec cat",
  ]);
  let report = "";
  perf.stderr.on("data", (text) => {
    report += text;
  });
  const ended = new Promise<string>((resolve) =>
    perf.once("close", () => resolve(report)).once("error", () => resolve("")),
  );
  await Promise.race([ended, new Promise((resolve) => perf.stdout.once("data", resolve))]);
  return () => {
    perf.stdin.destroy();
    return ended;
  };
}

/** A voluntary context switch means that a thread has gone to sleep, and must be woken. */
function wakeUpsByThread(pids: readonly number[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const folder of pids.map((pid) => `/proc/${pid}/task`).filter(existsSync)) {
    for (const thread of readdirSync(folder)) {
      try {
        counts.set(
          thread,
          Number(/^voluntary_ctxt_switches:\s*(\d+)/m.exec(readFileSync(`${folder}/${thread}/status`, "latin1"))?.[1]),
        );
      } catch {
        // The thread has just ended.
      }
    }
  }
  return counts;
}
