/** A sample is the files that earlier releases have written, and the state that those files hold. */
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { constants, zstdCompressSync, zstdDecompressSync } from "node:zlib";
import type { Notes } from "./kinds/all-kinds.ts";
import type { VisibleState } from "./visible-state.ts";

const SAMPLES = join(import.meta.dirname, "samples");
const EXTENSION = ".zst";
/** The replicas and backups of a sample repeat each other, so the compressor must look far back. */
const WINDOW_LOG = 27;

export const EXPECTED_FILE = "expected.json";
export const STORE_FOLDER = "store";
export const dataFolderOf = (nodeId: number): string => `broker-${nodeId}`;

export interface ExpectedBackup {
  readonly folder: string;
  /** The format of its newest manifest. */
  readonly format: number;
  /** The only kind of state in a backup of selected topics. Absent for a backup of everything. */
  readonly kind?: string;
  readonly topics?: readonly string[];
}

export interface Expected {
  /** The time at which the last broker ended. */
  readonly endedMs: number;
  /** The first one stopped cleanly, and the others were killed. */
  readonly brokers: readonly { readonly nodeId: number; readonly peerAddress: string }[];
  /** Copies of the first broker's data folder from the early feature levels. */
  readonly earlierFolders: readonly string[];
  readonly backups: readonly ExpectedBackup[];
  readonly visible: VisibleState;
  readonly notes: Notes;
}

export interface Sample extends Disposable {
  /** A temporary folder with the sample's files. */
  readonly folder: string;
  readonly expected: Expected;
}

/** A folder has no size. */
type IndexRow = readonly [path: string, bytes?: number];

export const sampleNames = (): string[] => readdirSync(SAMPLES).map((file) => file.slice(0, -EXTENSION.length));

/** Saves a folder as one compressed file: a line of JSON with all paths and sizes, and then the contents. */
export function saveSample(name: string, folder: string): void {
  const index: IndexRow[] = [];
  const contents: Buffer[] = [];
  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (entry.isDirectory()) {
      index.push([relative(folder, path)]);
      continue;
    }
    const content = readFileSync(path);
    index.push([relative(folder, path), content.length]);
    contents.push(content);
  }
  const params = { [constants.ZSTD_c_compressionLevel]: 19, [constants.ZSTD_c_windowLog]: WINDOW_LOG };
  const archive = Buffer.concat([Buffer.from(`${JSON.stringify(index)}\n`), ...contents]);
  writeFileSync(join(SAMPLES, name + EXTENSION), zstdCompressSync(archive, { params }));
}

/** Returns the contents by path. That of a folder is undefined. */
function readFiles(name: string): Map<string, Buffer | undefined> {
  const archive = zstdDecompressSync(readFileSync(join(SAMPLES, name + EXTENSION)));
  const files = new Map<string, Buffer | undefined>();
  let at = archive.indexOf("\n") + 1;
  for (const [path, bytes] of JSON.parse(archive.toString("utf8", 0, at)) as IndexRow[]) {
    files.set(path, bytes === undefined ? undefined : archive.subarray(at, at + bytes));
    at += bytes ?? 0;
  }
  return files;
}

export const readExpected = (name: string): Expected => JSON.parse(String(readFiles(name).get(EXPECTED_FILE)));

export function unpackSample(name: string): Sample {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  for (const [path, content] of readFiles(name)) {
    mkdirSync(join(folder, content === undefined ? path : dirname(path)), { recursive: true });
    if (content !== undefined) writeFileSync(join(folder, path), content);
  }
  return {
    folder,
    expected: JSON.parse(readFileSync(join(folder, EXPECTED_FILE), "utf8")),
    [Symbol.dispose]: () => rmSync(folder, { recursive: true, force: true }),
  };
}
