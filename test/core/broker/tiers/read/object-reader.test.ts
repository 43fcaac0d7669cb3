import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "../../../../../src/base/algorithms/crc32.ts";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { EntryKind } from "../../../../../src/base/records/entry-kind.ts";
import type { Frame } from "../../../../../src/base/records/frame.ts";
import { PartitionState } from "../../../../../src/core/broker/partition/partition-state.ts";
import { LogObjectWriter } from "../../../../../src/core/broker/tiers/objects/log-object.ts";
import { BlockCache } from "../../../../../src/core/broker/tiers/read/block-cache.ts";
import { TieredHistory } from "../../../../../src/core/broker/tiers/read/history.ts";
import { ObjectReader } from "../../../../../src/core/broker/tiers/read/object-reader.ts";
import { TierState, tiersModule } from "../../../../../src/core/broker/tiers/state/tier-state.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";

const BODY_BYTES = 300 * KIB;

function frameAt(at: number): Frame {
  const [body, bytes] = [Buffer.alloc(BODY_BYTES, at), Buffer.alloc(8, at)];
  const times = { baseTimestampMs: 0, maxTimestampMs: 0 };
  const producer = { producerId: 0, producerEpoch: 0, baseSequence: 0 };
  const sizes = { recordCount: 1, compression: 0, uncompressedBytes: BODY_BYTES };
  return {
    ...{ version: 2, index: at + 1, term: 1, kind: EntryKind.records, baseOffset: at, offsetSpan: 1 },
    ...{ acceptedTimeMs: 1, bodyFormat: 1, isTransactional: false },
    batch: { ...times, ...producer, ...sizes, priority: 0, crc32: crc32(body) },
    recordIndex: { bytes, crc32: crc32(bytes) },
    body,
  } as Frame;
}

/** An object with one frame in each block, and a reader of it. */
async function stored(blocks: number, cacheBytes: number) {
  const writer = new LogObjectWriter(Buffer.alloc((blocks + 1) * BODY_BYTES));
  for (let at = 0; at < blocks; at++) writer.add(frameAt(at), false);
  const { content, part } = writer.finish();
  const memories = new Set<Buffer>();
  const get = async (_key: string, range?: { from: number; to: number }, into: Buffer = assert.fail()) => {
    memories.add(into);
    return into.subarray(0, content.copy(into, 0, range?.from, range?.to));
  };
  const reader = new ObjectReader({ get }, cacheBytes, new FakeClock());
  const object = await reader.open("folder", { ...part, name: "object" });
  const read = (at: number) =>
    reader.frames(
      object,
      at,
      (frames) => frames,
      async () => undefined,
    );
  return { content, memories, reader, read, part: object.part };
}

test("a long read reuses the memory of the cache, and the frames that it has returned keep their bytes", async () => {
  const { content, memories, reader, read } = await stored(200, 8 * MIB);
  const frames: Frame[] = [];
  for (let at = 0; at < 200; at++) {
    frames.push(...(await read(at)));
    assert.ok(reader.cache.bytes <= 8 * MIB);
  }
  for (const [at, frame] of frames.entries()) assert.deepEqual(frame, frameAt(at));
  const allocated = [...memories].reduce((sum, { length }) => sum + length, 0);
  assert.ok(allocated < content.length / 3, `${allocated} bytes for ${content.length}`);
  assert.equal(reader.counts.misses, 2);
});

test("a damaged block fails alone among those of its request, and is read again after its repair", async () => {
  const { content, read } = await stored(8, 64 * MIB);
  const position = 3.5 * BODY_BYTES;
  content[position] = 99;
  for (const at of [0, 1, 2, 4]) assert.deepEqual(await read(at), [frameAt(at)]);
  await assert.rejects(read(3), { reason: "STORE_DAMAGED" });
  content[position] = 3;
  assert.deepEqual(await read(3), [frameAt(3)]);
});

test("a read of history continues with blocks that have arrived, within its limits and up to damage", async () => {
  const { content, reader, part } = await stored(12, 64 * MIB);
  content[5.5 * BODY_BYTES] = 99;
  const machine = new PartitionState([tiersModule]);
  Object.assign(machine.stateOf(TierState), { parts: [part] });
  const history = new TieredHistory(
    { machine, log: { logStart: { index: 12, term: 1 }, startOffset: 12 } } as never,
    {
      reader,
      pages: { pathTo: async (_: string, all: (typeof part)[], matches: () => boolean) => all.filter(matches) },
      folderOf: () => "folder",
    } as never,
  );
  const read = async (from: number, through: number, bytesMax: number) =>
    (await history.read(from as never, through as never, bytesMax)).map(({ index }) => index);
  assert.deepEqual(await read(1, 12, 9 * MIB), [1]);
  await read(2, 2, 1);
  await new Promise(setImmediate);
  assert.deepEqual(
    [await read(1, 12, 1), await read(1, 12, MIB), await read(2, 3, 9 * MIB), await read(2, 12, 9 * MIB)],
    [[1], [1, 2, 3], [2, 3], [2, 3, 4, 5]],
  );
});

test("an old block leaves the cache even if its memory fits no later request", async () => {
  const cache = new BlockCache(10 * KIB, new FakeClock());
  for (let n = 0; n < 30; n++) {
    const load = (memory: () => Buffer) => [Promise.resolve(memory())];
    cache.add({ keys: [`${n}`], bytes: n === 0 ? 4 * KIB : KIB }, load, () => 0);
    await cache.use(`${n}`, () => {});
  }
  assert.deepEqual([cache.peek("0"), cache.peek("20")?.isLoaded], [undefined, true]);
});

test("the cache does not reuse memory that a request may still write to, or that a reader waits for", async () => {
  const cache = new BlockCache(KIB, new FakeClock());
  const add = (keys: string[], ...contents: Promise<void>[]): Buffer => {
    let taken: Buffer | undefined;
    const load = (memory: () => Buffer) => {
      taken = memory();
      return contents;
    };
    cache.add({ keys, bytes: KIB }, load, () => 0);
    return taken as Buffer;
  };
  const use = (key: string) => cache.use(key, () => {});
  const idle = add(["idle"], Promise.resolve());
  await use("idle");
  const awaited = add(["awaited"], Promise.resolve());
  assert.equal(awaited, idle);
  await use("awaited");
  const reading = use("awaited");
  const loading = add(["late", "early"], new Promise(() => {}), Promise.resolve());
  assert.notEqual(loading, awaited);
  await Promise.all([reading, use("early")]);
  const failed = add(["failed", "intact"], Promise.reject(new Error("no answer")), Promise.resolve());
  assert.notEqual(failed, loading);
  await use("intact");
  assert.notEqual(add(["last"], Promise.resolve()), failed);
  assert.equal(cache.bytes, KIB);
});
