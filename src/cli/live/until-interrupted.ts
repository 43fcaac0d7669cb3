import { holdProcess } from "../../base/system-ports.ts";
import type { Quire } from "../../client/index.ts";
import { ExitCode } from "../command-line/exit-codes.ts";
import { interruption } from "../command-line/signals.ts";
import { type ConnectionArgs, withQuire } from "../options/connection.ts";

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
