import assert from "node:assert/strict";
import { test } from "node:test";
import { newBackups } from "../../../simulation/scenarios/tier-backups.ts";
import type { TierStage } from "../../../simulation/scenarios/tier-stage.ts";
import { attach, lostAfter, successor, valuesOf } from "../../../simulation/scenarios/tier-successor.ts";
import { MemoryTierStore } from "../../../support/memory-tier-store.ts";
import { halfProducer } from "../support/half-producer.ts";
import { RawClient } from "../support/raw-client.ts";

test("a half message that was committed after the backup cannot be committed again", async () => {
  const { backUp, restore } = newBackups();
  const producerOf = ({ scenario, process, topic }: TierStage) =>
    halfProducer(
      new RawClient(scenario.network.portsOf(process).dial("b1:8081", {}), process.clock, { clientId: "raw" }),
      topic.name,
    );
  const listeners = ["rocketmq"];
  const ids: string[] = [];
  const store = await lostAfter(
    async (stage) => {
      const producer = producerOf(stage);
      for (const value of [1, 2]) ids.push(await producer.send(value));
      await backUp(stage);
      await producer.end(ids[0] ?? "", "COMMIT").then(stage.uploaded);
    },
    {},
    new MemoryTierStore(),
    listeners,
  );
  await successor(
    store,
    async (stage) => {
      await attach(stage).then(() => restore(stage));
      for (const id of ids) await producerOf(stage).end(id, "COMMIT");
      assert.deepEqual(await valuesOf(stage.topic), [1, 2]);
    },
    2,
    listeners,
  );
});
