import { QuireError } from "../../base/errors.ts";

export interface StoredFile {
  readonly key: string;
  readonly bytes: number;
  /** By the clock of the store. */
  readonly modifiedMs: number;
}

/** `to` is exclusive. */
export interface ByteRange {
  readonly from: number;
  readonly to: number;
}

/**
 * The files of a destination. A key is a relative path with `/`. All methods throw BACKUP_STORE_FAILED or
 * PERMISSION_DENIED, or the reason of their `StoreUse`.
 */
export interface Store {
  /** The destination as the user has named it. */
  readonly name: string;
  /** Whether a deletion has shown that the store keeps old versions of its files, which still take space. */
  readonly keepsDeletedFiles?: boolean;
  /** Whether the store has sent a whole file when it was asked for a range. */
  readonly ignoresRanges?: boolean;
  /**
   * Creates or replaces a file. It appears whole or not at all, and is durable when the call resolves. A full store
   * throws `StoreFull`, so that callers delete without writing first.
   */
  put(key: string, content: Buffer): Promise<void>;
  /**
   * Returns undefined for a missing file, and fewer bytes if the file ends before `range.to`. The result may be a part
   * of `into`. Do not use that memory again after a failure: a read of a file that timed out may still write to it.
   */
  get(key: string, range?: ByteRange, into?: Buffer): Promise<Buffer | undefined>;
  /** Lists the files in and below a folder, in any order. Listed files may be deleted meanwhile. */
  pages(folder: string): AsyncIterable<StoredFile[]>;
  /** Returns all files in and below a folder, sorted by key. */
  list(folder: string): Promise<StoredFile[]>;
  /** A missing file is no error. */
  delete(key: string): Promise<void>;
}

/** Keys contain parts of manifests, which must not lead out of the destination. @throws QuireError BACKUP_DAMAGED */
export function checkedKey(key: string): string {
  if (key.split("/").every((part) => /^[\w-][\w.-]*$/.test(part))) return key;
  throw new QuireError(
    "BACKUP_DAMAGED",
    `a backup names the file ${JSON.stringify(key)}, which Quire never writes; use another backup`,
  );
}

export const byKey = (a: StoredFile, b: StoredFile): number => (a.key < b.key ? -1 : 1);

export async function listAll(pages: AsyncIterable<StoredFile[]>): Promise<StoredFile[]> {
  const files: StoredFile[] = [];
  for await (const page of pages) files.push(...page);
  return files.sort(byKey);
}
