import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import type { CreateTopicOptions } from "../../../src/client/index.ts";
import { compactedOffset } from "../../../src/core/broker/readable-range.ts";
import { RecoveredReplica } from "../../../src/core/broker/tiers/attach/recovered-replica.ts";
import { partitionFolder } from "../../../src/core/broker/tiers/objects/object-names.ts";
import { Pages } from "../../../src/core/broker/tiers/objects/pages.ts";
import type { TierServices } from "../../../src/core/broker/tiers/upload/tier-services.ts";
import { GROUP, numbers } from "./scenario.ts";
import { lostAfter, type Script, upload, valuesOf } from "./tier-successor.ts";

/**
 * Gives a log that ends after `kept` the store as it is after `lost`. Two runs with one seed write the same objects.
 */
async function recovered(
  { kept, lost, check }: Record<"kept" | "lost" | "check", Script>,
  options: CreateTopicOptions = {},
): Promise<void> {
  const { objects } = await lostAfter(async (stage) => {
    await kept(stage);
    await lost(stage);
    await stage.scenario.sleep(3_000);
  }, options);
  await lostAfter(async (stage) => {
    await kept(stage);
    const { clock } = stage.process;
    const folder = partitionFolder((await stage.topic.describe()).topicId, 0);
    const store = Object.assign(stage.store, { objects }).open(clock);
    const services = {
      store,
      clock,
      pages: new Pages(store),
      logger: silentLogger,
      view: { clusterId: "new" },
      stopped: new AbortController().signal,
    } as TierServices;
    const recovery = { formerIds: [stage.quire.clusterId], checkPlace: async () => {} };
    await new RecoveredReplica({ services, folder, replica: stage.replicaOn() ?? assert.fail() }, recovery).follow();
    await check(stage);
  }, options);
}

const offload: Script = async (stage) => {
  await stage.fill(10);
  await stage.offloaded(5);
  await stage.uploaded();
};

test("a recovered log begins after the deleted objects, and keeps those of a deleted page", () =>
  recovered({
    kept: async (stage) => {
      await upload(stage, numbers(50));
      await offload(stage);
      assert.ok(stage.state().parts.some(({ level, startOffset }) => level > 0 && startOffset < 20));
    },
    lost: async ({ topic }) => void (await topic.trim(0, 20)),
    check: async ({ topic }) => assert.deepEqual(await valuesOf(topic), [...numbers(50).slice(20), ...numbers(10)]),
  }));

test("a recovered log keeps the keys on its disk whose objects a lost compaction has deleted, and uploads them again", () =>
  recovered(
    {
      kept: (stage) => upload(stage, [1, 2, 11]),
      lost: async ({ topic, scenario, replicaOn }) => {
        await topic.update({ settings: { compactionLagMs: 0 } });
        await scenario.until(() => compactedOffset(replicaOn() ?? assert.fail()) === 3);
      },
      check: async ({ topic, uploaded, state, store }) => {
        await uploaded();
        assert.ok(state().parts.every(({ name }) => store.keys(name).length === 1));
        assert.deepEqual([await valuesOf(topic), state().parts[0]?.startOffset], [[1, 2, 11], 0]);
      },
    },
    { settings: { cleanup: "compact", compactionLagMs: 3_600_000 } },
  ));

test("if unfinished jobs need the deleted records, readers learn where to continue, and a trim succeeds without the jobs", () =>
  recovered({
    kept: async (stage) => {
      await (await stage.topic.work(GROUP, () => {})).close();
      await upload(stage, [0, 1]);
      await offload(stage);
    },
    lost: async ({ topic, queue, scenario }) => {
      await queue.delete();
      await scenario.sleep(2_000);
      await topic.trim(0, 2);
    },
    check: async ({ topic, queue, scenario }) => {
      await assert.rejects(valuesOf(topic), { reason: "STORE_DAMAGED", message: /continue at offset 2/ });
      await queue.delete();
      await scenario.sleep(2_000);
      await topic.trim(0, 2);
      assert.deepEqual(await valuesOf(topic), numbers(10));
    },
  }));
