/**
 * A snapshot is the state that an earlier release has computed from a log. Today's code must compute the same from the
 * same entries, or a rebuilt follower differs from its peers, also in state that no client sees yet.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { indexPlus, type LogIndex, METADATA_REPLICA_SET } from "../../src/base/ids.ts";
import { MIB } from "../../src/base/limits.ts";
import { EntryKind } from "../../src/base/records/entry-kind.ts";
import { resolveBrokerSettings } from "../../src/cli/options/broker-settings.ts";
import { isMerged } from "../../src/core/broker/formats/merged-index.ts";
import { decodeSnapshot } from "../../src/core/broker/partition/partition-snapshot.ts";
import { decodeClusterMembership } from "../../src/core/cluster/formation/cluster-membership.ts";
import type { StateMachine } from "../../src/core/replica/replica-ports.ts";
import { usableSnapshots } from "../../src/core/replica/snapshot-plan.ts";
import type { Log } from "../../src/core/storage/log.ts";
import type { Snapshot } from "../../src/core/storage/replica-store.ts";
import { installedModules } from "../../src/installed/state.ts";
import type { Disk } from "../../src/node/disk.ts";
import { createMetadata, createPartitionState } from "../../src/node/state-machines.ts";
import { withDiskCopy } from "../../src/tools/doctor/disk-copy.ts";
import { withLog } from "../../src/tools/doctor/replica-copy.ts";
import { dataFolderOf, sampleNames, unpackSample } from "./sample.ts";

const OFFSETS_SECTION = 1;

const seen = { entryKinds: new Set<number>(), sections: new Set<number>(), hasMergedBatch: false };

async function replay(machine: StateMachine, log: Log, from: Snapshot, through: LogIndex): Promise<Buffer> {
  machine.restore(from.state);
  for (let next = indexPlus(from.index, 1); next <= through;) {
    for (const frame of await log.read(next, through, MIB, machine.detail)) {
      machine.apply(frame);
      seen.entryKinds.add(frame.kind);
      seen.hasMergedBatch ||= isMerged(frame);
      next = indexPlus(frame.index, 1);
    }
  }
  return machine.snapshot();
}

/** Returns a state in a form whose differences can be read. */
const readable = (state: Buffer, isMetadata: boolean): unknown =>
  isMetadata
    ? JSON.parse(String(state))
    : decodeSnapshot(state).map(({ tag, content }) => ({ tag, content: content.toString("latin1") }));

async function checkReplicas(disk: Disk, folder: string): Promise<void> {
  const { founding } = decodeClusterMembership((await disk.membership.load()) ?? assert.fail("there is no membership"));
  for (const record of await disk.folder.store.replicas()) {
    const isMetadata = record.replicaSetId === METADATA_REPLICA_SET;
    const newMachine = (): StateMachine => (isMetadata ? createMetadata(founding) : createPartitionState());
    const replica = `${folder}, replica set ${record.replicaSetId}`;
    await withLog(disk, record, async (log) => {
      const snapshots = usableSnapshots(await disk.folder.store.snapshots(record.replicaSetId), log);
      const oldest = snapshots.at(-1) ?? assert.fail(`${replica} has no snapshot`);
      // The metadata keeps only its newest snapshot, but its log is whole.
      if (isMetadata) assert.equal(log.logStart.index, 0);
      const start = isMetadata ? { ...oldest, index: log.logStart.index, state: newMachine().blank() } : oldest;
      for (const snapshot of snapshots) {
        if (!isMetadata) for (const { tag } of decodeSnapshot(snapshot.state)) seen.sections.add(tag);
        // The entries after the snapshot show whether restoring it has lost something that they need.
        for (const through of new Set([snapshot.index, log.lastIndex])) {
          const replayed = readable(await replay(newMachine(), log, start, through), isMetadata);
          const restored = readable(await replay(newMachine(), log, snapshot, through), isMetadata);
          assert.deepEqual({ replica, through, state: replayed }, { replica, through, state: restored });
        }
      }
    });
  }
}

for (const name of sampleNames()) {
  test(`${name}: the replay of each log gives the state of its snapshots`, async () => {
    using sample = unpackSample(name);
    const { brokers, earlierFolders } = sample.expected;
    const folders = [
      ...earlierFolders.map((folder) => ({ folder, nodeId: brokers[0]?.nodeId })),
      ...brokers.map(({ nodeId }) => ({ folder: dataFolderOf(nodeId), nodeId })),
    ];
    for (const { folder, nodeId } of folders) {
      const flags = { "node-id": String(nodeId), "data-folder": join(sample.folder, folder) };
      const { config } = await resolveBrokerSettings(flags, {});
      await withDiskCopy(config, async ({ disk, databaseDamage }) => {
        assert.deepEqual(databaseDamage, []);
        await checkReplicas(disk, folder);
      });
    }
  });
}

// This follows the tests that fill `seen`.
test("the samples have every kind of entry and every section of a snapshot", () => {
  assert.deepEqual(seen.entryKinds, new Set(Object.values(EntryKind)));
  assert.ok(seen.hasMergedBatch);
  assert.deepEqual(seen.sections, new Set([OFFSETS_SECTION, ...installedModules.map(({ section }) => section.tag)]));
});
