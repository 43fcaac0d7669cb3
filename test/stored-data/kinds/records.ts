import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "../../support/until.ts";
import { valuesOf } from "./helpers.ts";
import { HOUR_MS, type Kind } from "./kind.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
/** The shortest age at which a segment is completed. */
const SEGMENT_AGE_MS = 1_000;

/** Records of every shape and codec, and topics that are changed and deleted. */
export const records: Kind<{ timestampMs: number; offset: number }> = {
  level: 1,
  async prepare({ quire }) {
    await quire.topic("events").create({ partitions: 2, settings: { batchBytesMax: 512 * KIB } });
    await quire.topic("widened").create({ partitions: 1 });
  },
  async write({ quire, connect, round, level }) {
    const events = quire.topic("events");
    const timestampMs = Date.UTC(2020, 0, 1 + round);
    const headers = { text: "grüße", bytes: Uint8Array.of(0, 255) };
    const { offset } = await events.send({ round }, { partition: 0, key: `key-${round}`, headers, timestampMs });
    await events.send(null, { partition: 1, key: Uint8Array.of(255, round) });
    for (const compression of ["gzip", "lz4", "zstd"] as const) {
      await using client = await connect({ compression });
      const values = [1, 2, 3].map((number) => `${compression} ${round} ${number} `.repeat(200));
      await Promise.all(values.map((value) => client.topic("events").send(value, { partition: 1 })));
    }
    await events.update({ settings: { retentionMs: (1_000 + round) * HOUR_MS } });

    // From level 9 on, a topic remembers the number of partitions before the first addition.
    const widened = quire.topic("widened");
    const { partitions } = await widened.describe();
    if (partitions === 1 || level === 9) await widened.update({ partitions: partitions + 1 });
    await widened.send(round, { partition: 0 });

    await quire.topic("deleted").create({ partitions: 1 });
    await quire.topic("deleted").send(round);
    await quire.topic("deleted").delete();
    return { timestampMs, offset };
  },
  async check({ quire }, notes) {
    const events = quire.topic("events");
    for (const { timestampMs, offset } of notes) assert.equal((await events.offsets({ timestampMs })).get(0), offset);
    assert.equal((await events.send("new", { partition: 0 })).offset, notes.length);
  },
};

/** A log that is too large for the database and the journal, has several segments, and has lost its first ones. */
export const segments: Kind<null> = {
  level: 1,
  prepare: ({ quire }) => quire.topic("bulk").create({ partitions: 1, settings: { segmentAgeMs: SEGMENT_AGE_MS } }),
  async write({ quire, round }) {
    const bulk = quire.topic("bulk");
    await bulk.send(`large ${round} `.repeat(5 * KIB));
    await sleep(SEGMENT_AGE_MS);
    const { offset } = await bulk.send(`small ${round}`);
    await bulk.trim(0, Math.max(0, offset - 2));
    return null;
  },
  async check({ quire }, notes) {
    const bulk = quire.topic("bulk");
    assert.equal((await bulk.send("new")).offset, 2 * notes.length);
    await assert.rejects(
      bulk
        .read({ from: { offset: 0 } })
        [Symbol.asyncIterator]()
        .next(),
      {
        reason: "OFFSET_OUT_OF_RANGE",
      },
    );
  },
};

/** Timestamps of the leader, and a frame above the 8 MiB that earlier levels allow. */
export const topicSettings: Kind<null> = {
  level: 9,
  prepare: ({ quire }) =>
    quire.topic("Stamped").create({ partitions: 1, settings: { timestampType: "append", recordBytesMax: 10 * MIB } }),
  async write({ quire, round, level, isLast }) {
    await quire.topic("Stamped").send(round, { timestampMs: 1 });
    // One level is enough, because such a record takes long to copy.
    if (level === 9 && isLast) await quire.topic("Stamped").send(Buffer.alloc(8 * MIB + KIB, "large"));
    return null;
  },
  async check({ quire }) {
    assert.notEqual((await quire.topic("Stamped").send("new", { timestampMs: 1 })).timestampMs, 1);
  },
};

export const consumerGroups: Kind<number> = {
  level: 1,
  prepare: ({ quire }) => quire.topic("news").create({ partitions: 1 }),
  async write({ quire, round, level }) {
    const news = quire.topic<string>("news");
    await news.send(`read ${round}`, { key: "sport.tennis" });
    const groups = { readers: {}, ...(level >= 9 && { fans: { filter: { key: "sport.*" } } }) };
    for (const [group, options] of Object.entries(groups)) {
      const read: unknown[] = [];
      const consumer = await news.consume(group, ({ value }) => void read.push(value), {
        from: "earliest",
        ...options,
      });
      await until(() => read.includes(`read ${round}`));
      await consumer.close();
    }
    await news.send(`unread ${round}`, { key: "weather" });
    return round;
  },
  async check({ quire }, rounds) {
    for await (const { value } of quire.topic("news").consumeEach("readers", { from: "earliest" })) {
      assert.equal(value, `unread ${rounds.at(-1)}`);
      break;
    }
  },
};

/** A topic that has gained partitions behind fences. */
export const growth: Kind<string[]> = {
  level: 10,
  prepare: ({ quire }) => quire.topic("grown").create({ partitions: 1 }),
  async write({ quire, round }) {
    const grown = quire.topic<string>("grown");
    const sent: string[] = [];
    const sendToEachKey = async (when: string): Promise<void> => {
      for (const key of ["a", "b", "c", "d", "e"]) {
        sent.push(`${key} ${round} ${when}`);
        await grown.send(`${key} ${round} ${when}`, { key });
      }
    };
    await sendToEachKey("before");
    const { partitions } = await grown.describe();
    if (partitions < 4) await grown.update({ partitions: 2 * partitions, keepOrder: true });
    await sendToEachKey("after");
    return sent;
  },
  async check({ quire }, notes) {
    const byKey = (values: string[]) => Map.groupBy(values, (value) => value[0]);
    assert.deepEqual(byKey(await valuesOf(quire.topic<string>("grown"))), byKey(notes.flat()));
  },
};

export const schemas: Kind<number> = {
  level: 9,
  async write({ quire, round }) {
    const definition = { type: "object", title: `round ${round}` };
    const { version } = await quire.schemas().register("person", { format: "json-schema", definition });
    return version;
  },
  async check({ quire }, versions) {
    const stored = await quire.schemas().versions("person");
    assert.deepEqual(new Set(stored.map(({ version }) => version)), new Set(versions));
  },
};
