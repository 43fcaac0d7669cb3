/** Damage to the files of real LevelDB folders, before the store is opened and while it is open. */
import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { createHash } from "node:crypto";
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { cp, mkdir, mkdtemp, open, readdir, readFile, rm, stat, truncate, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { systemClock } from "../../../../src/base/system-ports.ts";
import { LevelFiles } from "../../../../src/core/storage/database/level/level-files.ts";
import { LevelProcess } from "../../../../src/core/storage/database/level/level-process.ts";
import { type LevelStore, openLevelStore } from "../../../../src/core/storage/database/level-store.ts";
import { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import { until } from "../../../support/until.ts";

const SEEDS = process.env["TEST_THOROUGH"] ? 300 : 6;
const KEYS = 200;
const FILES = { table: /\.ldb$/, manifest: /^MANIFEST/, current: /^CURRENT$/, log: /\.log$/ };

const root = await mkdtemp(join(tmpdir(), "quire-damaged-"));
after(() => rm(root, { recursive: true }));

/** A store, and the values that it must return. */
class Subject {
  readonly folder: string;
  readonly values: Map<string, Buffer>;
  readonly messages: string[] = [];
  store!: LevelStore;

  constructor(name: string, values: Iterable<[string, Buffer]> = []) {
    this.folder = join(root, name);
    this.values = new Map(values);
  }

  async open(): Promise<void> {
    this.store = await openLevelStore(join(this.folder, "db"), (message) => this.messages.push(message));
  }

  /** Writes every `step`th key. Snappy cannot compress the values, so their size decides when LevelDB compacts. */
  async write({ step, bytes }: { step: number; bytes: number }): Promise<void> {
    const keys = Array.from({ length: KEYS / step }, (_, at) => `key-${at * step}`);
    for (const key of keys) {
      const before = this.values.get(key)?.subarray(0, 16) ?? key;
      this.values.set(key, createHash("shake128", { outputLength: bytes }).update(before).digest());
    }
    await Promise.all(keys.map((key) => this.store.put(key, this.values.get(key) as Buffer)));
  }

  /** Writes enough for LevelDB to merge its tables, which reads all of them. */
  async compact(): Promise<void> {
    for (let round = 0; round < 6; round++) await this.write({ step: 20, bytes: 110_000 });
  }

  async assertValues(label?: string): Promise<void> {
    const isRight = async ([key, value]: [string, Buffer]) => (await this.store.get(key))?.equals(value);
    assert.ok((await Promise.all([...this.values].map(isRight))).every(Boolean), label);
  }

  async verify(): Promise<void> {
    for await (const _ of this.store.verify());
  }

  async files(copy: string, kind: RegExp): Promise<string[]> {
    const names = (await readdir(join(this.folder, copy))).filter((name) => kind.test(name));
    return names.sort().map((name) => join(this.folder, copy, name));
  }

  /** Shows that `copy` alone has all values. */
  async assertRestored(copy: string, label?: string): Promise<void> {
    await this.store.close();
    await rm(join(this.folder, copy === "db" ? "db-copy" : "db"), { recursive: true });
    await this.open();
    await this.assertValues(label);
    await this.store.close();
    await rm(this.folder, { recursive: true });
  }
}

// Each opening turns the log into a table. With one more opening, no compaction begins yet.
const original = new Subject("original");
await mkdir(original.folder);
for (const step of [1, 2]) {
  await original.open();
  for (let batch = 0; batch < 3; batch++) await original.write({ step, bytes: 40 * step });
  await original.store.close();
}

async function copied(name: string): Promise<Subject> {
  const subject = new Subject(name, original.values);
  await cp(original.folder, subject.folder, { recursive: true });
  return subject;
}

/** Changes a file in place, so that a process that has mapped it sees the change. Returns a description. */
async function damage(path: string, random: RandomStream): Promise<string> {
  const { size } = await stat(path);
  // The end of a table has its index and footer, and its start has the first key.
  const edge = random.below(Math.min(size, 200));
  const at = random.pick([random.below(size), edge, size - 1 - edge]) ?? 0;
  const kind = random.pick(["bit", "bit", "byte", "zeros", "ones", "cut", "removed", "unreadable"] as const);
  if (kind === "cut") await truncate(path, at);
  else if (kind === "removed" || kind === "unreadable") await rm(path);
  else {
    const file = await open(path, "r+");
    const { buffer, bytesRead } = await file.read(Buffer.alloc(512), 0, 512, at);
    if (kind === "zeros" || kind === "ones") buffer.fill(kind === "zeros" ? 0 : 0xff);
    else buffer[0] = buffer.readUInt8() ^ (kind === "bit" ? 1 << random.below(8) : 1 + random.below(255));
    await file.write(buffer, 0, bytesRead, at);
    await file.close();
  }
  if (kind === "unreadable") await mkdir(path);
  return `${kind} at ${at} of ${path}`;
}

async function damageOneFile(subject: Subject, kind: RegExp, seed: number): Promise<{ copy: string; label: string }> {
  const random = new RandomStream(seed, kind.source);
  const copy = seed % 2 === 0 ? "db" : "db-copy";
  const path = random.pick(await subject.files(copy, kind)) ?? assert.fail(`${copy} has no file ${kind}`);
  return { copy, label: `seed ${seed}: ${await damage(path, random)}` };
}

for (const [name, kind] of Object.entries(FILES)) {
  const seeds = name === "table" ? SEEDS : SEEDS / 3;

  test(`a start restores a copy with any damage to a ${name} file`, async () => {
    for (let seed = 0; seed < 2 * seeds; seed++) {
      const subject = await copied(`closed-${name}-${seed}`);
      const { copy, label } = await damageOneFile(subject, kind, seed);
      await subject.open();
      await subject.assertValues(label);
      await subject.assertRestored(copy, label);
    }
  });

  test(`an open store survives any damage to a ${name} file, and restores the copy`, async () => {
    for (let seed = 0; seed < seeds; seed++) {
      const subject = await copied(`open-${name}-${seed}`);
      await subject.open();
      await subject.write({ step: 5, bytes: 100 });
      const { copy, label } = await damageOneFile(subject, kind, seed);
      // A compaction, a read or the verification is the first to meet the damage.
      if (seed % 3 === 0) await subject.compact();
      if (seed % 3 === 1) await subject.assertValues(label);
      await subject.verify();
      await subject.assertValues(label);
      await subject.assertRestored(copy, label);
    }
  });
}

test("a flipped bit is found in every part of a table", async () => {
  const subject = await copied("bits");
  const [path = ""] = await subject.files("db", FILES.table);
  const bytes = await readFile(path);
  const files = (await LevelFiles.of(join(subject.folder, "db"))) ?? assert.fail("the native packages are missing");
  // The footer has unused bytes between its two positions and its magic number.
  const isUnused = (at: number): boolean => at >= bytes.length - 44 && at < bytes.length - 8;
  for (let at = bytes.length - 1; at >= 0; at -= at > bytes.length - 200 ? 3 : 401) {
    if (isUnused(at)) continue;
    await writeFile(path, Buffer.from(bytes).fill(bytes.readUInt8(at) ^ (1 << (at % 8)), at, at + 1));
    const verify = async (): Promise<void> => {
      for await (const _ of files.verifyTables());
    };
    await assert.rejects(verify, { reason: "LOG_CORRUPT" }, `byte ${at} of ${bytes.length}`);
  }
});

test("a verification finds nothing in intact copies that LevelDB is compacting", async () => {
  const subject = await copied("busy");
  await subject.open();
  let isWriting = true;
  const writing = subject.compact().then(() => subject.compact());
  void writing.finally(() => (isWriting = false));
  while (isWriting) await subject.verify();
  await subject.store.close();
  await subject.open();
  await subject.store.close();
  assert.deepEqual(subject.messages, []);
});

test("a mapped table that is cut ends only LevelDB's process, and the log names the signal", async () => {
  const subject = await copied("cut");
  await subject.open();
  for (const table of await subject.files("db", FILES.table)) await truncate(table, 0);
  await subject.assertValues();
  await subject.verify();
  assert.match(subject.messages.join("\n"), /db is damaged \(LevelDB ended with SIGBUS\).*\n.*db has been restored/);
  await subject.assertRestored("db");
});

test("logs that are deleted in both copies of an open store are written again", async () => {
  const subject = await copied("logs");
  await subject.open();
  await subject.write({ step: 5, bytes: 100 });
  for (const copy of ["db", "db-copy"]) for (const log of await subject.files(copy, FILES.log)) await rm(log);
  await subject.verify();
  assert.equal(subject.messages.filter((message) => /\.log is missing/.test(message)).length, 2);
  await subject.assertRestored("db");
});

/** Opens a store, and returns its processes. */
async function openInNewProcesses(subject: Subject, context: TestContext): Promise<ChildProcess[]> {
  const started: ChildProcess[] = [];
  const onStart = (message: unknown): void => void started.push((message as { process: ChildProcess }).process);
  context.mock.method(LevelProcess, "take", () => LevelProcess.start());
  subscribe("child_process", onStart);
  await subject.open();
  unsubscribe("child_process", onStart);
  return started;
}

test("an idle store restores a copy whose process is killed", async (context) => {
  const subject = await copied("killed");
  (await openInNewProcesses(subject, context))[0]?.kill("SIGKILL");
  await until(() => subject.messages.length === 2);
  assert.match(subject.messages.join("\n"), /LevelDB ended with SIGKILL.*\n.*db-copy has been restored/);
  await subject.assertRestored("db-copy");
});

test("an idle store whose processes are both killed reports it, keeps its lock, and loses nothing", async (context) => {
  const subject = await copied("both-killed");
  const failures: Error[] = [];
  for (const child of await openInNewProcesses(subject, context)) child.kill("SIGKILL");
  const { store } = subject;
  store.watchFailure((error) => failures.push(error));
  await until(() => failures.length > 0);
  assert.match(failures.join(), /no running copy left \(LevelDB ended with SIGKILL\)$/);
  await assert.rejects(store.put("key-0", Buffer.alloc(1)), /no running copy/);
  await assert.rejects(store.get("key-0"), /no running copy/);
  // A verification begins when the lock is taken.
  await assert.rejects(subject.verify(), /no running copy/);
  await assert.rejects(subject.open(), { reason: "DATA_FOLDER_IN_USE" });
  assert.doesNotMatch(subject.messages.join(), /remove this broker's data folder/);
  await store.close();
  await subject.open();
  await subject.assertValues();
  await subject.store.close();
});

test("a write that LevelDB never answers succeeds in the other copy if the files are damaged", async (context) => {
  const subject = await copied("stuck");
  const started = await openInNewProcesses(subject, context);
  // The second copy is opened first.
  started[0]?.kill("SIGSTOP");
  for (const table of await subject.files("db-copy", FILES.table)) await truncate(table, 0);
  const { after: later } = systemClock;
  const stall = context.mock.method(systemClock, "after", (_: number, run: () => void) => later(0, run));
  await subject.write({ step: 5, bytes: 100 });
  stall.mock.restore();
  await subject.verify();
  await subject.assertRestored("db-copy");
});
