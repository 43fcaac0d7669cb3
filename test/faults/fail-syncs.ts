import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/** A write to a busy file includes its sync, and strace cannot tell it from other writes. */
const CALLS = "fsync,fdatasync,pwrite64,pwritev";

/** What strace does with a call. A call that fails writes nothing. One that hangs continues when the fault ends. */
const INJECTIONS = {
  "all fail": "error=EIO",
  "the next of each thread fails": "error=EIO:when=1",
  "all hang": "delay_enter=600s",
} as const;

/**
 * Disturbs the syncs of running processes. Resolves when the fault is active, to the function that ends it.
 *
 * `fsfreeze` would hang a disk too, but processes that wait for a frozen file system outlive a killed run.
 */
export async function failSyncs(pids: readonly number[], how: keyof typeof INJECTIONS): Promise<() => Promise<void>> {
  const options = ["-f", "-o", "/dev/null", "-e", `trace=${CALLS}`, "-e", `inject=${CALLS}:${INJECTIONS[how]}`];
  const strace = spawn("strace", [...options, "-p", pids.join(",")], { stdio: ["ignore", "ignore", "pipe"] });
  const ended = once(strace, "exit");
  const output: string[] = [];
  await new Promise<void>((resolve, reject) => {
    createInterface({ input: strace.stderr }).on("line", (line) => {
      output.push(line);
      if (line.includes(`Process ${pids.at(-1)} attached`)) resolve();
    });
    strace.once("error", reject);
    strace.once("exit", () => reject(new Error(`strace could not attach to a broker: ${output.join("; ")}`)));
  });
  return async () => {
    // On SIGTERM, strace detaches from the process before it ends.
    strace.kill("SIGTERM");
    await ended;
  };
}
