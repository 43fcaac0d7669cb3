/** Damages the stored records of a scenario's only partition. */
import assert from "node:assert/strict";
import { METADATA_REPLICA_SET } from "../../../src/base/ids.ts";
import { KIB } from "../../../src/base/limits.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import { storedEntriesOf } from "../checkers/stored-files.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { numbers, type ScenarioClient } from "./scenario.ts";

export const RECORDS = 12;

export const partitionOn = ({ replicas }: SimBroker): LocalReplica | undefined =>
  [...(replicas?.all() ?? [])].find(({ replicaSetId }) => replicaSetId !== METADATA_REPLICA_SET);

/** Writes one entry for each record. The default size pushes the older ones out of the tail cache. */
export async function fill(
  { quire, topic }: ScenarioClient,
  { records = RECORDS, bytes = 20 * KIB } = {},
): Promise<void> {
  for (const at of numbers(records)) await quire.topic(topic.name).send(`${at} `.padEnd(bytes, "x"));
}

/** Flips a bit in the entry with this offset, by default in its last byte. */
export function rot(broker: SimBroker, offset: number, { inHeader = false } = {}): void {
  const replica = partitionOn(broker);
  const entries = replica === undefined ? [] : storedEntriesOf(broker.disk, replica);
  const entry = entries.find(({ header }) => header.offsetSpan > 0 && header.baseOffset === offset);
  assert.ok(entry !== undefined);
  broker.disk.media.rotAt(entry.path, entry.position + (inHeader ? 50 : entry.header.bytes - 1));
}
