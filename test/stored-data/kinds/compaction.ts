import assert from "node:assert/strict";
import type { Topic } from "../../../src/client/index.ts";
import { until } from "../../support/until.ts";
import { workOff } from "./helpers.ts";
import type { Kind } from "./kind.ts";

const COMPACTED = { partitions: 1, settings: { cleanup: "compact", compactionLagMs: 0, segmentAgeMs: 1_000 } } as const;
/** A pass begins only when enough of the log is new. */
const OUTDATED_RECORDS = 20;

/** Waits until only one record of each key is left, so that no later pass changes what readers see. */
const untilCompacted = (topic: Topic<unknown>): Promise<void> =>
  until(async () => {
    const keys: unknown[] = [];
    for await (const { key } of topic.read({ from: "earliest", to: "latest" })) keys.push(key);
    return new Set(keys).size === keys.length;
  }, `${topic.name} is compacted`);

export const compaction: Kind<number> = {
  level: 6,
  prepare: ({ quire }) => quire.topic("prices").create(COMPACTED),
  async write({ quire, round }) {
    const prices = quire.topic("prices");
    await prices.send(round, { key: `kept ${round}` });
    await prices.send(round, { key: `deleted ${round}` });
    for (let count = 0; count < OUTDATED_RECORDS; count++) await prices.send("outdated ".repeat(20), { key: "tea" });
    await prices.send(round, { key: "tea" });
    await prices.sendTombstone(`deleted ${round}`);
    await untilCompacted(prices);
    return round;
  },
  async check({ quire }, rounds) {
    await using table = await quire.topic<number>("prices").table();
    const kept = rounds.map((round) => [`kept ${round}`, round] as const);
    assert.deepEqual(new Map<string, unknown>(table), new Map<string, unknown>([...kept, ["tea", rounds.at(-1)]]));
  },
};

/** Unfinished jobs whose records compaction has removed. A backup has them as hidden batches. */
export const compactedJobs: Kind<string[]> = {
  level: 9,
  async prepare({ quire }) {
    await quire.topic("stock").create(COMPACTED);
    await quire.topic("stock").queue("run").create();
  },
  async write({ quire, round }) {
    const stock = quire.topic("stock");
    const values = Array.from({ length: OUTDATED_RECORDS }, (_, count) => `${round} ${count} cups`);
    for (const value of values) await stock.send(value, { key: "cups" });
    await untilCompacted(stock);
    return values;
  },
  async check({ quire }, notes) {
    const values = notes.flat();
    assert.deepEqual(await workOff(quire.topic("stock"), "run", values.length), values);
  },
};
