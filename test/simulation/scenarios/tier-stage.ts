import assert from "node:assert/strict";
import { KIB, MIB } from "../../../src/base/limits.ts";
import type { CreateTopicOptions } from "../../../src/client/index.ts";
import { findState } from "../../../src/core/broker/partition/partition-state.ts";
import { TierState } from "../../../src/core/broker/tiers/state/tier-state.ts";
import { MemoryTierStore } from "../../support/memory-tier-store.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { Scenario, type ScenarioClient } from "./scenario.ts";

const FLAGS = { "tiering-store": "/store", "tiering-upload-after-ms": "2s", "tiering-collect-after-ms": "5s" };
const PADDING = { headers: { padding: "x".repeat(128 * KIB) } };

function stageOf(scenario: Scenario, client: ScenarioClient, store: MemoryTierStore) {
  let sent = 0;
  const replicaOn = (broker: SimBroker | undefined = scenario.leader) => {
    const id = broker?.routing?.view.partition({ topic: client.topic.name, partition: 0 })?.replicaSetId;
    return id === undefined ? undefined : broker?.replicas?.get(id);
  };
  const state = () =>
    findState(replicaOn() ?? assert.fail("the partition has no leader"), TierState) ?? new TierState();
  return {
    ...{ ...client, scenario, store, replicaOn, state },
    /** Sends the next numbers, from 0, in batches of 128 KiB. About eight of them fill a segment. */
    async fill(count: number) {
      for (const end = sent + count; sent < end; sent++) await client.topic.send(sent, PADDING);
    },
    /** Waits until the store has all records of the first partition, and its manifest says so. */
    uploaded: () =>
      scenario.until(
        () =>
          state().parts.at(-1)?.endOffset === replicaOn()?.highWatermark &&
          state().published?.version === state().version,
      ),
    /** Waits until no running broker has the record at an offset on its disk. */
    offloaded: (offset: number) =>
      scenario.until(() =>
        scenario.brokers.every((broker) => !broker.isRunning || (replicaOn(broker)?.log.startOffset ?? 0) > offset),
      ),
  };
}

export type TierStage = ReturnType<typeof stageOf>;

/**
 * Runs three brokers with a store in simulated time. By default, the topic keeps as little as possible on their disks.
 */
export function onTierStage(
  script: (stage: TierStage) => Promise<void>,
  topic: CreateTopicOptions = {},
  {
    store = new MemoryTierStore(),
    ...brokers
  }: NonNullable<Parameters<typeof Scenario.run>[2]> & { store?: MemoryTierStore } = {},
): Promise<void> {
  return Scenario.run(
    (scenario, client) => script(stageOf(scenario, client, store)),
    { ...topic, settings: { segmentBytes: MIB, localRetentionMs: 1_000, ...topic.settings } },
    { ...brokers, flags: { ...FLAGS, ...brokers.flags }, openTierStore: ({ clock }) => store.open(clock) },
  );
}
