import { QuireError } from "../base/errors.ts";

/**
 * Matches the errors with which an operating system refuses a path. Matches their text, because LevelDB does not report
 * their codes.
 */
const REFUSED =
  /\b(?:EACCES|EPERM|EROFS|ENOTDIR|ELOOP|ENAMETOOLONG)\b|Permission denied|Operation not permitted|Read-only file system|Not a directory/;

/**
 * If the operating system has refused the data folder, returns an error that names the remedy. Returns all other errors
 * unchanged.
 */
export function explainUnusable(folder: string, thrown: unknown): unknown {
  if (thrown instanceof QuireError) return thrown;
  for (let cause = thrown; cause instanceof Error; cause = cause.cause) {
    if (!REFUSED.test(cause.message)) continue;
    const remedy =
      `the user that runs the broker (id ${process.getuid?.()}) must own the folder and everything in it, ` +
      "and have write access; or choose another folder (dataFolder)";
    return new QuireError("INVALID_SETTING", `cannot use the data folder ${folder}: ${cause.message}; ${remedy}`, {
      details: { setting: "dataFolder", folder },
      cause: thrown,
    });
  }
  return thrown;
}
