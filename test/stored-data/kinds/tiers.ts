import assert from "node:assert/strict";
import type { Quire } from "../../../src/client/index.ts";
import { until } from "../../support/until.ts";
import { workOff } from "./helpers.ts";
import type { Kind } from "./kind.ts";

/** More than the other entries of the log, so that its size tells whether it still has the records. */
const VALUE_BYTES = 20_000;

/** Reads the object store like `quire restore --attach --dry-run`. */
async function endInStore(quire: Quire): Promise<number | undefined> {
  const { topicId } = await quire.topic("history").describe();
  const { partitions } = await (await quire.storeCalls()).attach({ topicId, validateOnly: true });
  return partitions[0]?.endOffset;
}

/** Records that are only in the object store, of which some are cancelled jobs. */
export const tiers: Kind<number> = {
  level: 9,
  async prepare({ quire }) {
    const settings = { tiered: true, localRetentionMs: 1_000, segmentAgeMs: 1_000 };
    await quire.topic("history").create({ partitions: 1, settings });
    await quire.topic("history").queue("run").create();
  },
  async write({ quire, round }) {
    const history = quire.topic("history");
    await history.queue("run").cancel(await history.send("cancelled".padEnd(VALUE_BYTES)));
    const { offset } = await history.send(round);
    await until(async () => (await endInStore(quire).catch(() => 0)) === offset + 1, "the store has the records");
    await until(async () => {
      const [partition] = await quire.statistics().partitions("history");
      return partition?.logBytes !== undefined && partition.logBytes < VALUE_BYTES;
    }, "the disks no longer have the records");
    return round;
  },
  async check({ quire, isRestored }, rounds) {
    if (!isRestored) assert.equal(await endInStore(quire), 2 * rounds.length);
    assert.deepEqual(await workOff(quire.topic("history"), "run", rounds.length), rounds);
  },
};
