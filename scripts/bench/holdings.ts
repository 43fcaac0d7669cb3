/** Measures what brokers hold: memory, open files and disk. */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import type { ProbeFigures } from "../../src/tools/bench/probes/probe-messages.ts";
import type { Probes } from "../../src/tools/bench/probes/probes.ts";

/** The figures that `holdings-program.ts` adds to a probe. */
export interface Holdings {
  /** The heap, and the buffers outside it, after a collection of all garbage. */
  readonly liveHeapBytes: number;
  readonly liveBufferBytes: number;
  /** The part of `liveHeapBytes` that is bytecode or compiled code. */
  readonly codeBytes: number;
  /** Files, sockets and pipes. */
  readonly openFiles: number;
  /** The size of a snapshot of the cluster metadata. It is missing until the broker has applied a command. */
  readonly metadataBytes?: number;
  /** These three count from the start of the phase. A repeating timer counts once for each call. */
  readonly timers: number;
  readonly fileOpenings: number;
  readonly databaseSyncs: number;
}

/** Node's arguments for the extension. Each reading of the figures then pauses the broker for a collection. */
export const HOLDINGS_ARGUMENTS = ["--expose-gc", "--import", new URL("holdings-program.ts", import.meta.url).href];

/** Returns the figures by process id, for brokers that run with `HOLDINGS_ARGUMENTS`. */
export const readHoldings = (probes: Probes) =>
  probes.figures() as Promise<ReadonlyMap<number, ProbeFigures & Holdings>>;

export interface FolderSize {
  /** Files and folders. */
  readonly files: number;
  /** The sum of the files' lengths. */
  readonly bytes: number;
}

/** Measures a folder that a running broker may change meanwhile. */
export async function folderSize(folder: string): Promise<FolderSize> {
  let [files, bytes] = [0, 0];
  for (const entry of (await readdir(folder, { withFileTypes: true }).catch(unlessMissing)) ?? []) {
    const path = join(folder, entry.name);
    const inner = entry.isDirectory()
      ? await folderSize(path)
      : { files: 0, bytes: (await stat(path).catch(unlessMissing))?.size ?? 0 };
    files += 1 + inner.files;
    bytes += inner.bytes;
  }
  return { files, bytes };
}

export function unlessMissing(thrown: NodeJS.ErrnoException): undefined {
  if (thrown.code !== "ENOENT") throw thrown;
  return undefined;
}
