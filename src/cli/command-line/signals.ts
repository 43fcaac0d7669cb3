/** Handles the events that end a command before its work is done: signals, and the closing of its output. */
import { systemClock } from "../../base/system-ports.ts";
import { ExitCode } from "./exit-codes.ts";

/**
 * The signals that stop a command. SIGHUP is sent when the terminal closes. Without a handler for it, Node would end
 * this process immediately, even under nohup.
 */
const STOP_SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
/**
 * Signals within this time count as one, because one Ctrl-C may arrive twice: from the terminal, and from npm, which
 * forwards it to its child process.
 */
const REPEATED_MS_MAX = 500;

/**
 * Calls `stop` at the first signal, so that the command can end cleanly. A signal that arrives more than
 * `REPEATED_MS_MAX` later ends the process immediately.
 */
export function onStopSignal(stop: () => void): void {
  let firstMs: number | undefined;
  const onSignal = (): void => {
    const nowMs = systemClock.monotonicMs();
    if (firstMs !== undefined && nowMs - firstMs > REPEATED_MS_MAX) process.exit(ExitCode.interrupted);
    if (firstMs !== undefined) return;
    firstMs = nowMs;
    stop();
  };
  for (const signal of STOP_SIGNALS) process.on(signal, onSignal);
}

/**
 * Returns an `AbortSignal` that is aborted at the first stop signal. The exit code is then `interrupted`, unless the
 * command sets another one.
 */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  onStopSignal(() => {
    process.exitCode ??= ExitCode.interrupted;
    controller.abort();
  });
  return controller.signal;
}

let survivesClosedOutput = false;

/**
 * Makes this process end when its standard output can no longer be written, unless `surviveClosedOutput` was called. A
 * closed pipe is not an error, for example in `quire consume … | head`, and leaves the exit code as it is.
 */
export function exitOnClosedOutput(): void {
  process.stdout.on("error", (error: NodeJS.ErrnoException) => {
    if (survivesClosedOutput) return;
    if (error.code === "EPIPE") process.exit();
    process.stderr.write(`quire: cannot write the output: ${error.message}\n`);
    process.exit(ExitCode.failed);
  });
  // Only messages are lost, so the command finishes its work, and its exit code tells the result.
  process.stderr.on("error", () => {});
}

/**
 * Lets this process continue if its output can no longer be written, for example to a closed pipe or a full disk. The
 * output is then lost, but the brokers that this process runs continue.
 */
export function surviveClosedOutput(): void {
  survivesClosedOutput = true;
}
