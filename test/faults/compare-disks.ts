import { readdirSync } from "node:fs";
import { join } from "node:path";
import { logIndex } from "../../src/base/ids.ts";
import { noOpMetrics } from "../../src/base/ports.ts";
import { EntryKind } from "../../src/base/records/entry-kind.ts";
import { systemClock } from "../../src/base/system-ports.ts";
import { TailCache } from "../../src/core/storage/cache/tail-cache.ts";
import { openLevelStore } from "../../src/core/storage/database/level-store.ts";
import { nodeFiles } from "../../src/core/storage/disk/node-files.ts";
import type { Frame, Log } from "../../src/core/storage/log.ts";
import { logKeyOf } from "../../src/core/storage/replica-store.ts";
import { openSegmentedLog } from "../../src/core/storage/segments/open-segmented-log.ts";
import { OpenSegments } from "../../src/core/storage/segments/open-segments.ts";
import { SharedFolder } from "../../src/core/storage/shared-folder.ts";
import { SmallLogs } from "../../src/core/storage/small/small-logs.ts";
import { wallTime } from "../support/wall-time.ts";

const READ_BYTES = 4 * 1024 * 1024;
/** `<replica set>-<replica>`. Logs that were set aside have longer names. */
const LOG_FOLDER = /^(\d+)-(\d+)$/;

export interface DiskVerdict {
  readonly replicaSets: number;
  /** The number of entries that were compared with another copy. */
  readonly entries: number;
  readonly differences: readonly string[];
}

/**
 * Compares the logs of stopped brokers entry by entry, with the code of the storage. `dataFolders` has the data folders
 * by node id.
 */
export async function compareDisks(dataFolders: ReadonlyMap<number, string>): Promise<DiskVerdict> {
  const copies = new Map<string, { readonly nodeId: number; readonly folder: string }[]>();
  for (const [nodeId, dataFolder] of dataFolders) {
    const logs = join(dataFolder, "logs");
    await moveSmallLogs(join(dataFolder, "db"), logs);
    for (const name of readdirSync(logs)) {
      const set = LOG_FOLDER.exec(name)?.[1];
      if (set !== undefined) copies.getOrInsert(set, []).push({ nodeId, folder: join(logs, name) });
    }
  }
  let entries = 0;
  const differences: string[] = [];
  for (const [set, folders] of copies) {
    const logs = await Promise.all(folders.map(async ({ nodeId, folder }) => ({ nodeId, log: await open(folder) })));
    const compared = await compareLogs(set, logs);
    entries += compared.entries;
    differences.push(...compared.differences);
    await Promise.all(logs.map(({ log }) => log.close()));
  }
  return { replicaSets: copies.size, entries, differences };
}

/** Gives every log its own files. */
async function moveSmallLogs(database: string, folder: string): Promise<void> {
  const store = await openLevelStore(database);
  const logsFolder = new SharedFolder(nodeFiles, folder);
  const small = new SmallLogs({ files: nodeFiles, folder, logsFolder, store, logBytesMax: 0 });
  await Promise.all((await store.replicas()).map(async (record) => (await small.find(logKeyOf(record)))?.moveOut()));
  await store.close();
}

interface Copy {
  readonly nodeId: number;
  readonly log: Log;
}

/** Compares each log with the next one, up to the end of the shorter log. */
async function compareLogs(set: string, logs: readonly Copy[]): Promise<{ entries: number; differences: string[] }> {
  const differences = logs.flatMap(({ nodeId, log }) =>
    log.doubt === undefined
      ? []
      : [`replica set ${set}: broker ${nodeId}'s log is in doubt (${log.doubt.kind} from ${log.doubt.from})`],
  );
  let entries = 0;
  for (const [at, other] of logs.entries()) {
    const one = logs[at - 1];
    if (one === undefined) continue;
    const compared = await comparePair(one.log, other.log);
    entries += compared.entries;
    if (compared.difference !== undefined)
      differences.push(`replica set ${set}: brokers ${one.nodeId} and ${other.nodeId} differ ${compared.difference}`);
  }
  return { entries, differences };
}

async function comparePair(one: Log, other: Log): Promise<{ entries: number; difference?: string }> {
  const through = Math.min(one.lastIndex, other.lastIndex);
  let next = Math.max(one.logStart.index, other.logStart.index) + 1;
  let entries = 0;
  while (next <= through) {
    const [mine, theirs] = await Promise.all(
      [one, other].map((log) => log.read(logIndex(next), logIndex(through), READ_BYTES)),
    );
    const count = Math.min(mine?.length ?? 0, theirs?.length ?? 0);
    if (count === 0) return { entries, difference: `at log index ${next}, which one of them cannot read` };
    for (let at = 0; at < count; at++) {
      const [a, b] = [mine?.[at], theirs?.[at]] as [Frame, Frame];
      if (a.term !== b.term && (await isAbandonedTerm(a.term < b.term ? one : other, next))) return { entries };
      if (!isSame(a, b))
        return { entries, difference: `at log index ${next}: ${describe(a, one)}, and ${describe(b, other)}` };
      next += 1;
      entries += 1;
    }
  }
  return { entries };
}

/**
 * Brokers that stop together hand their leaderships to each other. A leader may then begin its term and stop before
 * that entry is committed, and the next leader gives the index to another entry. Such a log has nothing but beginnings
 * of terms from that index on.
 */
async function isAbandonedTerm(log: Log, from: number): Promise<boolean> {
  const rest = await log.read(logIndex(from), log.lastIndex, READ_BYTES);
  return rest.at(-1)?.index === log.lastIndex && rest.every(({ kind }) => kind === EntryKind.noOp);
}

const describe = ({ term, kind, body }: Frame, log: Log): string =>
  `term ${term}, kind ${kind}, ${body.length} bytes in a log that ends at ${log.lastIndex}`;

const isSame = (a: Frame, b: Frame): boolean =>
  a.index === b.index &&
  a.term === b.term &&
  a.kind === b.kind &&
  a.baseOffset === b.baseOffset &&
  a.body.equals(b.body);

const open = (folder: string): Promise<Log> =>
  openSegmentedLog({
    files: nodeFiles,
    folder,
    clock: systemClock,
    time: wallTime(systemClock),
    settings: { segmentBytes: 128 * 1024 * 1024, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1_000 },
    callbacks: { onSynced: () => undefined, onFailed: () => undefined },
    tailCache: new TailCache(0, systemClock),
    syncSeconds: noOpMetrics.histogram("quire_log_sync_duration_seconds", {}),
    openSegments: new OpenSegments(nodeFiles, 64),
    isNew: false,
    bootId: "",
  });
