/** Reports errors of commands, and sets their exit codes. */
import { type GrpcStatusName, toQuireError } from "../../base/errors.ts";

/** The exit codes of all commands. They must not change, because scripts depend on them. */
export const ExitCode = {
  ok: 0,
  failed: 1,
  /** The arguments or settings are wrong. The same command would fail again. */
  usage: 2,
  /**
   * The cluster cannot be reached, is unavailable or is overloaded. The same command may succeed later.
   * `cluster status` also ends with this code if the controller or the leader of a partition is missing, and with
   * `--check` if the cluster is not complete.
   */
  unavailable: 3,
  notFound: 4,
  alreadyExists: 5,
  /** TLS has failed, the cluster does not accept the credential, or the user lacks a permission. */
  refused: 6,
  /** `apply --check` has found a difference. */
  drift: 7,
  bug: 70,
  /** The user interrupted the command or did not confirm a change. */
  interrupted: 130,
} as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/** The exit codes as a help text. It is one line, because yargs wraps it to the width of the terminal. */
export const EXIT_CODES_HELP =
  "Exit codes: 0 done · 1 failed · 2 wrong arguments or settings · 3 not possible now, try again later · " +
  "4 not found · 5 already exists · 6 access refused · 7 drift · 70 a bug, please report it · 130 interrupted";

const BY_STATUS: Partial<Record<GrpcStatusName, ExitCode>> = {
  INVALID_ARGUMENT: ExitCode.usage,
  OUT_OF_RANGE: ExitCode.usage,
  UNAVAILABLE: ExitCode.unavailable,
  DEADLINE_EXCEEDED: ExitCode.unavailable,
  RESOURCE_EXHAUSTED: ExitCode.unavailable,
  NOT_FOUND: ExitCode.notFound,
  ALREADY_EXISTS: ExitCode.alreadyExists,
  UNAUTHENTICATED: ExitCode.refused,
  PERMISSION_DENIED: ExitCode.refused,
  CANCELLED: ExitCode.interrupted,
  INTERNAL: ExitCode.bug,
};

export const exitCodeOf = (thrown: unknown): ExitCode => BY_STATUS[toQuireError(thrown).status] ?? ExitCode.failed;

/** Sets the exit code, and prints the error on standard error as text or as a JSON object. */
export function reportError(thrown: unknown, { json }: { json: boolean }): void {
  const error = toQuireError(thrown);
  process.exitCode = exitCodeOf(error);
  if (json)
    console.error(JSON.stringify({ error: { reason: error.reason, message: error.message, details: error.details } }));
  else for (const line of error.message.split("\n")) console.error(`quire: ${line}`);
  // An internal error is a bug, and a bug report needs the stack trace.
  if (error.reason === "INTERNAL" && error.cause instanceof Error) console.error(error.cause.stack);
}
