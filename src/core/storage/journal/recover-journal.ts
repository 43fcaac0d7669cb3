import { QuireError } from "../../../base/errors.ts";
import { indexPlus, type LogIndex } from "../../../base/ids.ts";
import type { Doubt } from "../../consensus/types.ts";
import type { Files } from "../files.ts";
import { logKeyOf, type ReplicaRecord } from "../replica-store.ts";
import {
  decodeFileHeader,
  GROUP_MAGIC_BYTES,
  type GroupExtent,
  JOURNAL_HEADER_BYTES,
  type JournalPart,
  readFrames,
  readGroup,
} from "./journal-codec.ts";
import type { JournalEnds } from "./journal-ends.ts";
import { journalName } from "./journal-list.ts";
import type { JournalTail } from "./replay.ts";

/** An upper bound on the number of journal groups in a journal file. */
const GROUPS_OF_FILE_MAX = 1_000_000;

/** One or more journal groups that are missing or unreadable. */
interface Loss {
  readonly kind: Doubt["kind"];
  /** The number of the last lost group; infinity if it is unknown which groups are lost. */
  readonly group: number;
  /**
   * The log index of each log's last entry in the lost group, by log key; undefined if all logs may have lost entries.
   */
  readonly through: ReadonlyMap<string, LogIndex> | undefined;
}

/** The contents of the journal that previous processes left. */
export class RecoveredJournal {
  /** The highest known number of a journal group. Unreadable files may contain journal groups with higher numbers. */
  group: number;
  /** The keys of the logs that have, or may have, entries in a file, by file number. */
  readonly logsOf = new Map<number, Set<string>>();
  /**
   * The keys of the logs that existed before this process and are not released yet. Only they can have entries or
   * losses.
   */
  readonly #replicas: Set<string>;
  readonly #parts = new Map<string, { group: number; frames: JournalPart["frames"] }[]>();
  #losses: readonly Loss[] = [];

  /** @param replicas the keys of this broker's logs; entries of other logs are ignored */
  constructor(group: number, replicas: readonly string[]) {
    this.group = group;
    this.#replicas = new Set(replicas);
  }

  tailOf(record: ReplicaRecord): JournalTail {
    const key = logKeyOf(record);
    const losses = this.#replicas.has(key)
      ? this.#losses.filter(({ through }) => through === undefined || through.has(key))
      : [];
    return {
      parts: this.#parts.get(key) ?? [],
      lost: losses.map(({ kind, group, through }) => ({ kind, group, through: through?.get(key) })),
    };
  }

  /** Discards the entries and losses of a log. See `Journal.release`. */
  release(key: string): void {
    this.#replicas.delete(key);
    this.#parts.delete(key);
    for (const logs of this.logsOf.values()) logs.delete(key);
  }

  /** Adds the entries of an intact journal group. */
  add(file: number, { group }: GroupExtent, parts: readonly JournalPart[]): void {
    this.group = Math.max(this.group, group);
    for (const part of parts) {
      const key = logKeyOf(part);
      if (!this.#replicas.has(key)) continue;
      this.#addLog(file, key);
      const known = this.#parts.get(key);
      if (known === undefined) this.#parts.set(key, [{ group, frames: part.frames }]);
      else known.push({ group, frames: part.frames });
    }
  }

  /**
   * Whether damage was found. An unreadable last journal group of a process is not damage, because a crash can cause
   * it.
   */
  get isDamaged(): boolean {
    return this.#losses.some(({ kind }) => kind === "damaged");
  }

  /**
   * Adds a loss, which concerns the logs in `loss.through`, or all logs if that is undefined. The file is kept until
   * each of these logs is released.
   */
  lose(file: number, loss: Loss): void {
    for (const key of loss.through?.keys() ?? this.#replicas) if (this.#replicas.has(key)) this.#addLog(file, key);
    this.#losses = [...this.#losses, loss];
  }

  #addLog(file: number, key: string): void {
    this.logsOf.getOrInsertComputed(file, () => new Set()).add(key);
  }
}

interface RecoveryOptions {
  readonly files: Files;
  readonly folder: string;
  /** The numbers of the journal's files, ascending. */
  readonly listed: readonly number[];
  /** See `JournalList.group`. */
  readonly group: number;
  readonly replicas: readonly ReplicaRecord[];
  readonly ends: JournalEnds;
}

/**
 * Reads the journal that previous processes left. Changes nothing on disk. `README.md` explains the rules.
 *
 * @throws QuireError DATA_FOLDER_MISMATCH when a newer release wrote the journal
 */
export async function recoverJournal({
  files,
  folder,
  listed,
  group,
  replicas,
  ends,
}: RecoveryOptions): Promise<RecoveredJournal> {
  const recovered = new RecoveredJournal(group, replicas.map(logKeyOf));
  const pathOf = (number: number): string => `${folder}/${journalName(number)}`;
  let before: { readonly number: number; readonly last: number; readonly isWhole: boolean } | undefined;
  for (const number of listed) {
    const bytes = await readFile(files, pathOf(number));
    const header = bytes === undefined ? undefined : decodeFileHeader(bytes);
    if (header === "newer") throw newerRelease(folder);
    if (bytes === undefined || header?.number !== number) {
      recovered.lose(number, DAMAGED);
      before = undefined;
      continue;
    }
    const { range, loss } = readGroups(bytes, number, recovered);
    const isCutOff = (range?.last ?? 0) < (ends.get(number) ?? 0);
    if (isCutOff) recovered.lose(number, DAMAGED);
    else if (loss !== undefined) recovered.lose(number, loss);
    // A process writes journal groups to a file only after everything in the previous file is synced. It creates the
    // file earlier, so a file without journal groups proves nothing.
    if (before !== undefined && header.follows === before.number && bytes.length > JOURNAL_HEADER_BYTES) {
      const isNext = range === undefined ? !Number.isNaN(before.last) : range.first === before.last + 1;
      if (!(before.isWhole && isNext)) recovered.lose(before.number, DAMAGED);
    }
    before = { number, last: range?.last ?? Number.NaN, isWhole: loss === undefined };
  }
  return recovered;
}

const DAMAGED: Loss = { kind: "damaged", group: Number.POSITIVE_INFINITY, through: undefined };

/** Returns the contents of a file; undefined if the file is missing or damaged. */
async function readFile(files: Files, path: string): Promise<Buffer | undefined> {
  try {
    return await files.readAll(path);
  } catch (error) {
    if (error instanceof QuireError && error.reason === "LOG_CORRUPT") return undefined;
    throw error;
  }
}

/**
 * The result of reading one journal file: the numbers of the first and last journal group that were read, and the loss
 * that ended the reading, if any.
 */
interface FoundGroups {
  readonly range: { readonly first: number; readonly last: number } | undefined;
  readonly loss: Loss | undefined;
}

/**
 * Adds the journal groups of a file to `recovered`, up to the end of the file or the first journal group that is
 * missing or damaged.
 */
function readGroups(bytes: Buffer, number: number, recovered: RecoveredJournal): FoundGroups {
  let at = JOURNAL_HEADER_BYTES;
  let range: { first: number; last: number } | undefined;
  while (at < bytes.length) {
    const group = readGroup(bytes, at);
    const expected = range === undefined ? (group?.group ?? recovered.group + 1) : range.last + 1;
    const next = group?.group === expected ? group : undefined;
    const parts = next && readFrames(bytes, next);
    if (next === undefined || parts === undefined) {
      const newest = newestBeyond(bytes, next?.end ?? at, expected);
      recovered.group = Math.max(recovered.group, newest);
      // A crash can interrupt only the write of a process's last journal group. If a later group exists, this one was
      // synced, and is now damaged.
      return {
        range,
        loss: newest === expected ? { kind: "torn", group: expected, through: next && lastEntries(next) } : DAMAGED,
      };
    }
    recovered.add(number, next, parts);
    range = { first: range?.first ?? expected, last: expected };
    at = next.end;
  }
  return { range, loss: undefined };
}

const lastEntries = ({ parts }: GroupExtent): Map<string, LogIndex> =>
  new Map(parts.map((part) => [logKeyOf(part), indexPlus(part.first, part.count - 1)]));

/**
 * Searches for headers of journal groups from position `from` and returns the highest group number, but at least
 * `least`. Ignores numbers that are too high for this file, because records may contain bytes that look like a header.
 */
function newestBeyond(bytes: Buffer, from: number, least: number): number {
  let newest = least;
  for (let at = bytes.indexOf(GROUP_MAGIC_BYTES, from); at >= 0; at = bytes.indexOf(GROUP_MAGIC_BYTES, at + 1)) {
    const group = readGroup(bytes, at)?.group ?? 0;
    if (group <= least + GROUPS_OF_FILE_MAX) newest = Math.max(newest, group);
  }
  return newest;
}

export const newerRelease = (folder: string): QuireError =>
  new QuireError(
    "DATA_FOLDER_MISMATCH",
    `the journal in ${folder} was written by a newer release; run that release, or one after it`,
    { details: { folder } },
  );
