/**
 * Incremental copies of one partition, against a log in memory that retention and compaction change at chosen moments.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { plainHeader } from "../../../src/base/records/record-batch.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import type { ExportedPage } from "../../../src/client/backup/backup-calls.ts";
import type { TopicDescription, TopicSettings } from "../../../src/client/index.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { type Chains, chunkKey, chunksOf } from "../../../src/tools/backup/manifest.ts";
import { type CopyRun, PartitionCopy } from "../../../src/tools/backup/partition-copy.ts";
import { UnfinishedJobs } from "../../../src/tools/backup/unfinished-jobs.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";

/** Every record fills a chunk that is not small. */
const RECORD_BYTES = 300_000;

class Partition {
  /** Undefined for a record that compaction has removed. */
  log: (string | undefined)[];
  startOffset = 0;
  compactedOffset = 0;
  term = 1;
  version = 1;
  /** The offsets before the start whose records a queue group keeps. */
  kept: number[] = [];
  /** Stays, as during the attempts of one backup. */
  readonly carried: CopyRun["carried"] = new Map();
  beforeRead = (_offset: number): void => {};
  readonly store = new MemoryStore();
  readonly #chains: Chains = new Map();
  settings: TopicSettings;

  constructor(log: string[], settings: TopicSettings = {}) {
    this.log = log;
    this.settings = settings;
  }

  compact(...offsets: number[]): void {
    for (const offset of offsets) this.log[offset] = undefined;
    this.compactedOffset = this.log.length;
  }

  async export(_: unknown, { offset, carried }: { offset: number; carried?: boolean }): Promise<ExportedPage> {
    this.beforeRead(offset);
    if (offset < this.startOffset && !carried)
      throw new QuireError("OFFSET_OUT_OF_RANGE", "expired", { details: { offset, earliest: this.startOffset } });
    const records = Buffer.from((this.log[offset] ?? "").padEnd(RECORD_BYTES));
    const batch = { ...plainHeader(records), recordCount: 1, baseOffset: offset, records, jobs: Buffer.alloc(0) };
    const batches =
      this.log[offset] === undefined || (carried && !this.kept.includes(offset))
        ? []
        : [{ batch, term: this.term, acceptedMs: 1, producerId: 0, epoch: 0 }];
    return {
      batches,
      nextOffset: offset + 1,
      compactedOffset: this.compactedOffset,
      replacingOffset: offset < this.compactedOffset ? this.compactedOffset : 0,
    };
  }

  async backUp() {
    const destination = new Destination(this.store);
    const warnings = new Set<string>();
    let written = 0;
    const run = {
      calls: this,
      store: this.store,
      chains: this.#chains,
      carried: this.carried,
      sizes: await destination.chunkSizes(),
      chunkBytes: 1,
      warnings,
    };
    const advance = (_: number, bytes: number): void => {
      written += Math.sign(bytes);
    };
    const topic = { name: "t", topicId: "id", settings: this.settings, version: this.version } as TopicDescription;
    const captured = {
      startOffset: this.startOffset,
      endOffset: this.log.length,
      open: [],
      groups: [],
      hasTransactions: false,
      hasCarriedRecords: this.kept.length > 0,
      hasHiddenJobs: false,
      unfinished: new UnfinishedJobs([], 0),
    };
    const copy = new PartitionCopy(
      { ...run, clock: systemClock, advance, signal: new AbortController().signal },
      topic,
      0,
      captured,
      Date.now(),
    );
    await copy.copyCarried();
    const values: string[] = [];
    for (const chunk of chunksOf(await copy.copyLog())) {
      for (const { batch } of await destination.batches(chunkKey("id/0", chunk), chunk))
        values.push(batch.records.toString().trim());
    }
    return { values: values.join(" "), written, outdatedBy: copy.outdatedBy, warnings: [...warnings] };
  }
}

const HOUR_MS = 3_600_000;
const whole = (values: string, written: number) => ({ values, written, outdatedBy: undefined, warnings: [] });

test("a backup writes only what is new or missing, and drops what has expired", async () => {
  const partition = new Partition(["a", "b", "c"]);
  assert.deepEqual([await partition.backUp(), await partition.backUp()], [whole("a b c", 3), whole("a b c", 0)]);
  partition.log.push("d");
  partition.startOffset = 1;
  assert.deepEqual(await partition.backUp(), whole("b c d", 1));
  await partition.store.delete((await partition.store.list("chunks"))[2]?.key ?? "");
  assert.deepEqual(await partition.backUp(), whole("b c d", 2));
});

test("records that expire before they are copied are reported", async () => {
  const partition = new Partition(["a"]);
  await partition.backUp();
  partition.log.push("b", "c", "d", "e", "f");
  partition.startOffset = 2;
  partition.beforeRead = (offset) => {
    if (offset === 3) partition.startOffset = 5;
  };
  const { values, warnings } = await partition.backUp();
  assert.equal(values, "f");
  assert.match(
    warnings.join("\n"),
    /^offsets 1 to 1 of t\/0 were deleted since the last backup.*\noffsets 3 to 4 of t\/0 were deleted during this backup/,
  );
});

test("a job that retention passes during the copy is copied from the carried records", async () => {
  const partition = new Partition(["a", "b", "c"]);
  partition.beforeRead = () => Object.assign(partition, { startOffset: 2, kept: [1] });
  assert.equal((await partition.backUp()).values, "b c");
});

test("a further capture copies only the records that were carried since the one before", async () => {
  const partition = Object.assign(new Partition(["a", "b", "c", "d"]), { startOffset: 2, kept: [0, 1] });
  await partition.backUp();
  Object.assign(partition, { startOffset: 3, kept: [1, 2] });
  assert.deepEqual(await partition.backUp(), whole("a b c d", 1));
});

test("a dead letter needs its record like an unfinished job", () => {
  const deadLetters = [{ offset: 5, attempts: 1, reason: "failed", error: "", timeMs: 0, heldKey: 0 }];
  const jobs = new UnfinishedJobs([{ jobs: [[{ finished: [{ from: 0, to: 9 }], deadLetters }]] }], 0);
  assert.deepEqual(
    [jobs.hasAnyIn({ from: 0, to: 5 }), jobs.hasAnyIn({ from: 5, to: 6 }), jobs.hasAnyIn({ from: 6, to: 9 })],
    [false, true, false],
  );
});

test("a partition whose history has changed is read again", async () => {
  const partition = new Partition(["a", "b"]);
  await partition.backUp();
  Object.assign(partition, { log: ["a", "x", "y"], term: 2 });
  assert.deepEqual(await partition.backUp(), whole("a x y", 3));
});

test("a compacted partition continues while its tombstones must still be there", async () => {
  const partition = new Partition(["k=1", "l=1"], { cleanup: "compact", tombstoneRetentionMs: HOUR_MS });
  await partition.backUp();
  partition.log.push("k=deleted", "m=1");
  partition.compact(0);
  assert.deepEqual(await partition.backUp(), whole("k=1 l=1 k=deleted m=1", 2));
});

for (const why of ["time", "a change of the topic"]) {
  test(`a key stays deleted although its tombstone came and went between two backups, through ${why}`, async (context) => {
    const partition = new Partition(["k=1", "l=1"], { cleanup: "compact", tombstoneRetentionMs: HOUR_MS });
    await partition.backUp();
    partition.log.push("k=deleted", "m=1");
    partition.compact(0, 2);
    const laterMs = Date.now() + HOUR_MS;
    if (why === "time") context.mock.method(Date, "now", () => laterMs);
    else partition.version += 2;
    assert.deepEqual(await partition.backUp(), whole("l=1 m=1", 2));
  });
}

test("a copy is outdated if a record after its capture may have replaced one of its own", async () => {
  const partition = new Partition(["k=1", "l=1"], { cleanup: "compact", tombstoneRetentionMs: HOUR_MS });
  partition.beforeRead = (offset) => {
    if (offset !== 1 || partition.log.length > 2) return;
    partition.log.push("l=2");
    partition.compact(1);
  };
  assert.deepEqual(await partition.backUp(), { ...whole("k=1", 1), outdatedBy: "compaction" });
  assert.deepEqual(await partition.backUp(), whole("k=1 l=2", 1));
});

test("a key stays deleted if a backup is interrupted during a pass, and continued after the tombstone has gone", async (context) => {
  const partition = new Partition(["k=1", "l=1", "k=deleted"], { cleanup: "compact", tombstoneRetentionMs: HOUR_MS });
  partition.compact();
  partition.beforeRead = (offset) => assert.equal(offset, 0);
  await assert.rejects(partition.backUp());
  partition.beforeRead = () => {};
  partition.compact(0, 2);
  const laterMs = Date.now() + HOUR_MS;
  context.mock.method(Date, "now", () => laterMs);
  assert.deepEqual(await partition.backUp(), whole("l=1", 1));
});

test("a key stays deleted if the chunk with its tombstone is read again from a topic that is no longer compacted", async () => {
  const partition = new Partition(["k=1", "l=1", "k=deleted"], { cleanup: "compact", tombstoneRetentionMs: HOUR_MS });
  await partition.backUp();
  partition.compact(0, 2);
  Object.assign(partition, { version: 2, settings: { cleanup: "delete", tombstoneRetentionMs: HOUR_MS } });
  await partition.backUp();
  await partition.store.delete((await partition.store.list("chunks"))[2]?.key ?? "");
  assert.deepEqual(await partition.backUp(), whole("l=1", 1));
});
