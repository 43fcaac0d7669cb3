import { holdProcess } from "../../base/system-ports.js";
import type { Quire } from "../../client/index.js";
import { ExitCode } from "../command-line/exit-codes.js";
import { interruption } from "../command-line/signals.js";
import { type ConnectionArgs, withQuire } from "../options/connection.js";

/**
 * Runs a command that continues until the user ends it. Ctrl-C is therefore a normal end, also before a broker has
 * answered.
 */
export async function untilInterrupted(
  args: ConnectionArgs,
  run: (quire: Quire, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const signal = interruption();
  const release = holdProcess();
  try {
    await withQuire(args, (quire) => run(quire, signal), signal);
  } catch (thrown) {
    if (!signal.aborted) throw thrown;
  } finally {
    release();
  }
  process.exitCode = ExitCode.ok;
}
