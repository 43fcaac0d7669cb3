import type { Deadlines, Expiring } from "../partition/deadlines.ts";

/** A healthy disk answers before the first check. */
const CHECK_INTERVAL_MS = 200;

/**
 * Returns the result of a read from disk, unless `check` throws while the read is in progress. A read from a hung disk
 * cannot be cancelled, but its caller must move on to the broker that serves the partition now.
 *
 * @param check throws if this broker no longer serves the reader
 */
export function whileServed<Result>(deadlines: Deadlines, check: () => void, read: Promise<Result>): Promise<Result> {
  return new Promise((resolve, reject) => {
    const entry: Expiring = {
      expire: () => {
        try {
          check();
          slot = deadlines.add(entry, CHECK_INTERVAL_MS);
        } catch (thrown) {
          reject(thrown);
        }
      },
    };
    let slot = deadlines.add(entry, CHECK_INTERVAL_MS);
    read.then(resolve, reject).finally(() => slot.delete(entry));
  });
}
