import assert from "node:assert/strict";
import { test } from "node:test";
import { gunzipSync, gzipSync } from "node:zlib";
import { QuireError } from "../../../../src/base/errors.ts";
import { offset } from "../../../../src/base/ids.ts";
import { Compression, plainHeader } from "../../../../src/base/records/record-batch.ts";
import type { OfferedBatch, ProduceResult } from "../../../../src/core/broker/data-plane-port.ts";
import { recordCodec } from "../../../../src/node/record-codec.ts";
import { RecordsCursor, RecordsEncoder } from "../../../../src/wire/codecs/records-codec.ts";
import { AT, fixture } from "../fixture.ts";

const DELTAS = [0, -7, 2 ** 40];

function plain(): OfferedBatch {
  const encoder = new RecordsEncoder();
  for (const deltaMs of DELTAS) encoder.append("key", "value", deltaMs);
  const body = encoder.take();
  return { ...plainHeader(body, { recordCount: 3, baseTimestampMs: 10, maxTimestampMs: 10 + 2 ** 40 }), body };
}

const packed = (): OfferedBatch => ({
  ...plain(),
  compression: Compression.gzip,
  crc32: undefined,
  body: gzipSync(plain().body),
});

/** A leader whose time is `now.latestMs`. */
function leader(hasRoom = () => true) {
  const now = { earliestMs: 0, latestMs: 5_000, isCertain: true };
  const { dataPlane, view, topic, replica } = fixture({ records: recordCodec, time: { now: () => now }, hasRoom });
  const setType = (timestampType: "create" | "append") =>
    view.addTopic("orders", 1, { ...topic, settings: { ...topic.settings, timestampType } });
  setType("append");
  const write = async (batch: OfferedBatch): Promise<string> => {
    const outcome = await new Promise<ProduceResult | Error>((done) =>
      dataPlane.produce({ ...AT, acks: "quorum", timeoutMs: 1_000, batch }, done),
    );
    if (outcome instanceof QuireError) return outcome.reason;
    return outcome instanceof Error ? assert.fail(outcome) : `${outcome.baseOffset} at ${outcome.appendTimeMs}`;
  };
  const storedTimes = async (): Promise<number[]> => {
    const { frames } = await dataPlane.fetch(
      { ...AT, offset: offset(0), bytesMax: 100_000, bytesMin: 0, waitMsMax: 0 },
      new AbortController().signal,
    );
    const times: number[] = [];
    for (const { batch, body } of frames) {
      const cursor = new RecordsCursor(batch.compression === Compression.none ? body : gunzipSync(body));
      while (cursor.next()) times.push(batch.baseTimestampMs + cursor.timestampDeltaMs);
    }
    return times;
  };
  return { dataPlane, replica, now, setType, write, storedTimes };
}

test("every record gets the leader's time, and a batch does not overtake one that is being unpacked", async () => {
  const { write, storedTimes, dataPlane } = leader();
  const given = plain();
  assert.deepEqual(await Promise.all([given, packed(), given].map(write)), ["0 at 5000", "3 at 5000", "6 at 5000"]);
  assert.deepEqual(await storedTimes(), Array(9).fill(5_000));
  assert.deepEqual([given, dataPlane.inflightBytes], [plain(), 0]);
});

test("a retry gets the time of its original, before and after the commit", async () => {
  const { write, replica, now, dataPlane } = leader();
  const batch = { ...plain(), producerId: 7 };
  replica.commitsAtOnce = false;
  const original = write(batch);
  now.latestMs = 6_000;
  const early = write(batch);
  replica.commitAll();
  assert.deepEqual([await original, await early, await write(batch)], Array(3).fill("0 at 5000"));
  assert.equal(dataPlane.inflightBytes, 0);
});

test("a damaged batch is refused, and the next one is written", async () => {
  const batches = [{ ...plain(), crc32: 1 }, { ...packed(), body: Buffer.from("no gzip") }, plain()];
  assert.deepEqual(await Promise.all(batches.map(leader().write)), ["CORRUPT_BATCH", "CORRUPT_BATCH", "0 at 5000"]);
});

test("batches that wait behind one that must be sent again are refused too", async () => {
  let asked = 0;
  const { write } = leader(() => ++asked > 1);
  assert.deepEqual(await Promise.all([packed(), plain()].map(write)), ["DISK_FULL", "NOT_READY"]);
  assert.equal(await write(packed()), "0 at 5000");
});

test("a waiting batch keeps its order and its own timestamps if the setting is turned off", async () => {
  const { write, setType, storedTimes } = leader();
  const first = write(packed());
  setType("create");
  assert.deepEqual(await Promise.all([first, write(plain())]), ["0 at undefined", "3 at undefined"]);
  assert.deepEqual(
    await storedTimes(),
    [...DELTAS, ...DELTAS].map((deltaMs) => 10 + deltaMs),
  );
});
