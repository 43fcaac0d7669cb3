/** Changes the data folder of a survivor. Every step can be repeated after an interruption at any point. */
import { dirname } from "node:path";
import { assert } from "../../../base/assert.ts";
import { indexPlus, METADATA_REPLICA_SET, offset } from "../../../base/ids.ts";
import { EntryKind } from "../../../base/records/entry-kind.ts";
import { encodeSteps } from "../../../core/broker/formats/steps-codec.ts";
import type { IdStep } from "../../../core/broker/kafka-transactions/id-steps.ts";
import { encodeClusterMembership } from "../../../core/cluster/formation/cluster-membership.ts";
import { framesOf } from "../../../core/replica/frames.ts";
import { installingKey } from "../../../core/replica/snapshots.ts";
import { type Files, makeLastingFolder } from "../../../core/storage/files.ts";
import { isDamage } from "../../../core/storage/log.ts";
import { logKeyOf, type ReplicaRecord } from "../../../core/storage/replica-store.ts";
import type { Disk } from "../../../node/disk.ts";
import { savePendingRecovery } from "../../../node/pending-recovery.ts";
import { UNUSED_LOGS } from "../check-folder.ts";
import { withLog } from "../replica-copy.ts";
import type { BrokerSteps, ForcedReplica } from "./broker-steps.ts";

export async function applySteps(disk: Disk, files: Files, steps: BrokerSteps): Promise<void> {
  const { folder } = disk;
  await savePendingRecovery(folder.store, steps);
  for (const replica of steps.forced) await force(disk, replica);
  for (const record of steps.unused) await moveAway(disk, files, record);
  await restartMetadata(disk, steps);
  const { marks } = disk.stamps;
  for (const record of [...steps.forced, metadataRecordOf(steps.membership)]) {
    marks.setForgetful(record, false);
    await marks.unmark(record);
  }
  // The replicas that the recovery creates are really new.
  marks.limitUnknown(0);
  await disk.stamps.save();
  await disk.membership.save(encodeClusterMembership(steps.membership));
  await folder.changeCluster(steps.membership.founding.clusterId);
  await savePendingRecovery(folder.store, undefined);
}

/**
 * Appends the new configuration as an entry of a new term. The replica commits it, and all entries before it, when it
 * has elected itself.
 */
async function force(disk: Disk, replica: ForcedReplica): Promise<void> {
  const { replicaSetId, last, term, configuration, skipped = [] } = replica;
  const index = indexPlus(last.index, 1);
  const frameOptions = { time: disk.time };
  await disk.folder.store.saveHardState(replicaSetId, { term, votedFor: null });
  await withLog(disk, replica, async (log) => {
    if (log.termAt(index) !== term) {
      assert(
        log.termAt(last.index) === last.term,
        () => `the log of replica set ${replicaSetId} has entry ${last.index}, as in its survey`,
      );
      // The survey has found the entries after `last` to be unreadable.
      if (log.lastIndex >= index) log.truncate(index);
      const entry = { index, term, kind: EntryKind.configuration, payload: null, configuration };
      log.append(framesOf([entry], log.endOffset, frameOptions));
    }
    if (skipped.length > 0 && log.lastIndex === index) {
      // The abort of an unknown transaction sends no marker, and only raises the next epoch.
      const body = encodeSteps(skipped.map((id) => JSON.stringify({ kind: "abort", ...id } satisfies IdStep)));
      const kind = EntryKind.transactionalIds;
      log.append(
        framesOf([{ index: indexPlus(index, 1), term, kind, payload: { kind, body } }], log.endOffset, frameOptions),
      );
    }
    if (log.doubt !== undefined) await log.clearDoubt();
  });
}

const metadataRecordOf = ({ metadataReplicaId }: BrokerSteps["membership"]): ReplicaRecord => ({
  replicaSetId: METADATA_REPLICA_SET,
  replicaId: metadataReplicaId,
});

/** Keeps the files, because they may be needed if the chosen log turns out to be damaged. */
async function moveAway(disk: Disk, files: Files, record: ReplicaRecord): Promise<void> {
  const { logs, store } = disk.folder;
  const aside = `${dirname(logs)}/${UNUSED_LOGS}`;
  const from = `${logs}/${logKeyOf(record)}`;
  const to = `${aside}/${logKeyOf(record)}`;
  await disk.logs.moveToFiles(record);
  if ((await files.list(from)) !== undefined && (await files.list(to)) === undefined) {
    // Opening the log writes its entries from the journal to its own files.
    await withLog(disk, record, async () => undefined).catch((thrown: unknown) => {
      if (!isDamage(thrown)) throw thrown;
    });
    await makeLastingFolder(files, aside);
    await files.rename(from, to);
    await files.syncFolder(aside);
  }
  await disk.logs.delete(record);
  await store.removeReplica(record.replicaSetId);
}

/**
 * Replaces the log of the metadata with the snapshot that all survivors share. The former log may be damaged, so it is
 * not opened.
 */
async function restartMetadata(disk: Disk, { membership, metadata }: BrokerSteps): Promise<void> {
  const { store } = disk.folder;
  const record = metadataRecordOf(membership);
  const { index, term } = metadata;
  await store.put(installingKey(METADATA_REPLICA_SET), Buffer.alloc(0));
  await disk.logs.delete(record);
  await store.removeReplica(METADATA_REPLICA_SET);
  await store.createReplica(record, { ...metadata, nextOffset: offset(0), state: Buffer.from(metadata.state) });
  await store.saveHardState(METADATA_REPLICA_SET, { term, votedFor: null });
  await withLog(disk, record, async (log) => {
    await log.reset({ index, term }, offset(0));
    await log.clearDoubt();
  });
}
