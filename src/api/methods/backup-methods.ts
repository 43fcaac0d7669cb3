import { whole } from "../../server/listener/grpc/method-rules.ts";
import { onGroup, onJobs, onTopic, queueOf, toListJobs, toWriteCopy } from "../../server/routing/needs.ts";
import { backupService, copyService } from "../../wire/services.ts";
import { ofQueue } from "../await-named-ids.ts";
import * as backup from "../backup-service.ts";
import { readCopy, writeCopy } from "../copy-service.ts";
import { FETCH_DEADLINE_MS } from "../fetch-service.ts";
import { ADMIN_MS, APPEND_MS, type MethodRow, unary } from "../method-row.ts";
import { listShareConfigs, restoreShareConfigs } from "../queues/share-configs.ts";
import { altersCluster, filtered } from "../security/needs.ts";
import { ofCopies, READ, writeOf } from "../security/usage.ts";

export const copyMethods: readonly MethodRow[] = [
  unary(copyService.ReadCopy, {
    deadlineMs: FETCH_DEADLINE_MS,
    writes: false,
    needs: ({ topic }) => [onTopic("read", topic)],
    waits: true,
    usage: { request: () => READ, response: ({ batches = [] }) => ofCopies(batches), pacesResponse: true },
    handle: readCopy,
  }),
  // Unlike a producer, the caller chooses offsets and can leave any number of them unused.
  unary(copyService.WriteCopy, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ topic, queuePositions }, lookup) =>
      toWriteCopy(
        topic,
        queuePositions.map(({ group }) => group),
        lookup,
      ),
    usage: { request: ({ batches }) => writeOf(ofCopies(batches)) },
    contentPath: [6, 9], // batches.records
    handle: writeCopy,
  }),
];

/** Brokers forward these calls only through the `Tunnel`. */
export const backupMethods: readonly MethodRow[] = [
  unary(backupService.PauseCommits, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: altersCluster,
    change: whole,
    handle: backup.pauseCommits,
  }),
  unary(backupService.ResumeCommits, {
    deadlineMs: APPEND_MS,
    writes: false,
    needs: altersCluster,
    change: () => ({}),
    isExempt: true,
    handle: backup.resumeCommits,
  }),
  // The handler leaves out the groups that the user may not see.
  unary(backupService.CapturePartitions, {
    deadlineMs: APPEND_MS,
    writes: false,
    needs: ({ partitions, withHalfMessages }) =>
      partitions.map(({ topic }) => onTopic(withHalfMessages ? "read" : "describe", topic)),
    isTunnelled: true,
    handle: backup.capturePartitions,
  }),
  unary(backupService.CaptureJobs, {
    deadlineMs: APPEND_MS,
    writes: false,
    needs: ({ queueId }, lookup) => toListJobs(queueOf(lookup, queueId)),
    ids: ofQueue,
    isTunnelled: true,
    handle: backup.captureJobs,
  }),
  unary(backupService.ExportBatches, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: ({ partition }) => [onTopic("read", partition?.topic ?? "")],
    usage: {
      request: () => READ,
      response: ({ batches = [] }) => ofCopies(batches.flatMap(({ batch }) => batch ?? [])),
      pacesResponse: true,
    },
    isTunnelled: true,
    handle: backup.exportBatches,
  }),
  unary(backupService.ExportJobDetails, {
    deadlineMs: APPEND_MS,
    writes: false,
    needs: ({ partition, groups }) => [
      onTopic("read", partition?.topic ?? ""),
      ...groups.map((group) => onGroup("describe", group)),
    ],
    usage: {
      request: () => READ,
      response: ({ details }) => ({ records: 0, bytes: details?.length ?? 0 }),
      pacesResponse: true,
    },
    isTunnelled: true,
    handle: backup.exportJobDetails,
  }),
  unary(backupService.ImportJobDetails, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ partition: at, groups }, lookup) => toWriteCopy(at?.topic ?? "", groups, lookup),
    usage: { request: ({ details }) => writeOf({ records: 0, bytes: details.length }) },
    isTunnelled: true,
    handle: backup.importJobDetails,
  }),
  unary(backupService.IndexAttachedJobs, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ partition: at }) => [onTopic("write", at?.topic ?? ""), onTopic("alter", at?.topic ?? "")],
    isTunnelled: true,
    handle: backup.indexAttachedJobs,
  }),
  unary(backupService.RestoreJobs, {
    deadlineMs: APPEND_MS,
    writes: true,
    needs: ({ queueId }, lookup) => onJobs("delete", queueOf(lookup, queueId), lookup),
    change: ({ queueId, partition }) => ({ queueId, partition }),
    ids: ofQueue,
    isTunnelled: true,
    handle: backup.restoreJobs,
  }),
  unary(backupService.ListShareConfigs, {
    deadlineMs: ADMIN_MS,
    writes: false,
    needs: filtered,
    handle: listShareConfigs,
  }),
  unary(backupService.RestoreShareConfigs, {
    deadlineMs: ADMIN_MS,
    writes: true,
    needs: ({ group }) => [onGroup("alter", group)],
    change: whole,
    handle: restoreShareConfigs,
  }),
];
