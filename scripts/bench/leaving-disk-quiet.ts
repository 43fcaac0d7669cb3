import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { folderBytes, inMegabytes } from "../../src/tools/bench/bench-folder.ts";
import { runProgram } from "./programs.ts";

/** The growth that may remain, because journals and metadata outlive a topic. */
const KEPT_BYTES_MAX = 400e6;
const CHECK_MS = 250;
const CHECKS_MAX = 240;

/**
 * Runs work that ends by deleting its topic. Resolves when the files are gone and no dirty pages remain, because both
 * would slow down the next turn.
 */
export async function leavingDiskQuiet<Result>(work: () => Promise<Result>): Promise<Result> {
  const before = await sideBytes();
  const result = await work();
  for (let checks = 0, last = await sideBytes(); ; checks++) {
    await sleep(CHECK_MS);
    const now = await sideBytes();
    if (now >= last && now - before <= KEPT_BYTES_MAX) break;
    if (checks === CHECKS_MAX)
      throw new Error(`the brokers still have ${inMegabytes(now - before)} of a deleted topic`);
    last = now;
  }
  await runProgram("sync", []);
  return result;
}

async function sideBytes(): Promise<number> {
  for (let checks = 0; ; checks++) {
    try {
      return folderBytes(tmpdir());
    } catch (thrown) {
      // A broker may remove a folder during the walk.
      if (checks === CHECKS_MAX) throw thrown;
      await sleep(CHECK_MS);
    }
  }
}
