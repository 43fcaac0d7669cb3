/** Damages the files of a broker. */
import { closeSync, openSync, readdirSync, readSync, statSync, truncateSync, writeSync } from "node:fs";
import { basename, join } from "node:path";
import { nodeFiles } from "../../src/core/storage/disk/node-files.ts";
import { SEGMENT_HEADER_BYTES } from "../../src/core/storage/segments/segment.ts";
import { walkHeaders } from "../../src/core/storage/segments/segment-walk.ts";
import type { SeededRandom } from "../core/consensus/seeded-random.ts";

const FLIPS = 3;
/**
 * A position in a frame's header. A segment that ends exactly between two frames cannot be distinguished from a shorter
 * log.
 */
const INTO_FRAME_BYTES = 50;
const SEGMENT = /^\d{20}\.log$/;

/** Returns the segments of all partitions and of the cluster metadata. */
export function logFilesOf(dataFolder: string): string[] {
  const logs = join(dataFolder, "logs");
  return readdirSync(logs, { recursive: true, encoding: "utf8" })
    .filter((path) => SEGMENT.test(basename(path)))
    .map((path) => join(logs, path))
    .filter((file) => statSync(file).size > SEGMENT_HEADER_BYTES);
}

export function flipBits(file: string, random: SeededRandom): void {
  for (let flip = 0; flip < FLIPS; flip++) flipBit(file, random.below(statSync(file).size), random);
}

/** Changes the file in place, so that a process that has it open sees the change. */
export function flipBit(file: string, at: number, random: SeededRandom): void {
  const handle = openSync(file, "r+");
  const byte = Buffer.alloc(1);
  readSync(handle, byte, 0, 1, at);
  byte[0] = (byte[0] ?? 0) ^ (1 << random.below(8));
  writeSync(handle, byte, 0, 1, at);
  closeSync(handle);
}

/** Returns the paths of the files in and below a folder whose names have this ending. */
export const filesIn = (folder: string, ending: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(ending))
    .map((path) => join(folder, path))
    .sort();

/** Cuts a segment short in the middle of a frame. */
export async function truncateSegment(file: string, random: SeededRandom): Promise<void> {
  const positions: number[] = [];
  const opened = await nodeFiles.open(file, "read");
  await walkHeaders(
    opened,
    { position: SEGMENT_HEADER_BYTES, end: statSync(file).size },
    (_, position) => positions.push(position) > 0,
  );
  await opened.close();
  const at = random.pick(positions);
  if (at !== undefined) truncateSync(file, at + INTO_FRAME_BYTES);
}
