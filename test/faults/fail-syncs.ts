import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

/** A write to a busy file includes its sync, and strace cannot tell it from other writes. */
const CALLS = "fsync,fdatasync,pwrite64,pwritev";

/**
 * Makes the syncs of a running process fail with EIO: all of them, or the next one of each thread. The failing calls
 * write nothing. Resolves when the faults are active, to the function that ends them.
 */
export async function failSyncs(pid: number, which: "all" | "one of each thread"): Promise<() => Promise<void>> {
  const when = which === "all" ? "" : ":when=1";
  const strace = spawn(
    "strace",
    ["-f", "-o", "/dev/null", "-e", `trace=${CALLS}`, "-e", `inject=${CALLS}:error=EIO${when}`, "-p", String(pid)],
    {
      stdio: ["ignore", "ignore", "pipe"],
    },
  );
  const ended = once(strace, "exit");
  const output: string[] = [];
  await new Promise<void>((resolve, reject) => {
    createInterface({ input: strace.stderr }).on("line", (line) => {
      output.push(line);
      if (line.includes("attached")) resolve();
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
