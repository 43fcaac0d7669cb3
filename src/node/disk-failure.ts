import { QuireError } from "../base/errors.ts";
import { reportsFullDisk } from "../core/storage/is-out-of-space.ts";

/** Matches the text of errors, because LevelDB does not report their codes. */
const FAILING = /\bEIO\b|Input\/output error/;

/**
 * If a full or failing disk has ended the start of a broker, returns an error that names the remedy. Returns all other
 * errors unchanged.
 */
export function explainDiskFailure(folder: string, thrown: unknown): unknown {
  if (thrown instanceof QuireError) return thrown;
  const options = { details: { folder }, cause: thrown };
  for (let cause = thrown; cause instanceof Error; cause = cause.cause) {
    const problem = `so the broker cannot start: ${cause.message}`;
    if (reportsFullDisk(cause)) {
      const remedy =
        "free some space or enlarge the disk, but delete nothing in this folder, and start the broker again";
      return new QuireError("DISK_FULL", `the disk of ${folder} is full, ${problem}; ${remedy}`, options);
    }
    if (FAILING.test(cause.message)) {
      const remedy =
        "look for the cause in the log of the kernel (dmesg), correct it and start the broker again; " +
        "if the disk is broken and other brokers have its data, " +
        "start the broker with an empty folder on a new disk";
      return new QuireError("REPLICA_FAILED", `the disk of ${folder} has failed, ${problem}; ${remedy}`, options);
    }
  }
  return thrown;
}
