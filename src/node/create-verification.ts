import type { DamagedFile } from "../base/cluster/verification-status.ts";
import type { ReplicaSetId } from "../base/ids.ts";
import type { ClusterView } from "../core/cluster/view.ts";
import type { BrokerReport } from "../core/links/broker-report.ts";
import type { LocalReplicaManager } from "../core/replica/replica-manager.ts";
import type { Routing } from "../server/routing/routing.ts";
import { EntryCopies } from "../server/verification/entry-copies.ts";
import { defineVerificationRequest, type RequestVerification } from "../server/verification/request-verification.ts";
import { VerificationJob } from "../server/verification/verification-job.ts";
import type { DamagedPart } from "../server/verification/verification-state.ts";
import type { BrokerContext } from "./broker-context.ts";

/** The log names all damaged files. */
const REPORTED_FILES_MAX = 100;

export interface Verification {
  readonly job: VerificationJob;
  readonly request: RequestVerification;
  readonly report: () => Pick<BrokerReport, "verification" | "damagedFiles">;
}

interface VerificationParts {
  readonly replicas: LocalReplicaManager;
  readonly routing: Routing;
  readonly unpark: (id: ReplicaSetId) => Promise<void>;
}

/** Creates the job that reads all stored data in a slow cycle, with its requests between brokers and its metrics. */
export function createVerification(
  { config, disk, ports, scheduler, metrics, logger }: BrokerContext,
  { replicas, routing, unpark }: VerificationParts,
): Verification {
  const job = new VerificationJob({
    replicas,
    async unpark(id) {
      const row = replicas.parked.get(id);
      if (row === undefined) return true;
      if (disk.logs.isSmall(row)) return false;
      await unpark(id);
      return true;
    },
    store: disk.folder.store,
    copies: new EntryCopies(routing, replicas, unpark),
    hasRoom: () => disk.space.room === "enough",
    periodMs: config.verify.periodMs,
    bytesPerSecond: config.verify.bytesPerSecond,
    clock: ports.clock,
    lane: scheduler.background("verification"),
    metrics,
    logger: logger.child({ part: "verification" }),
  });
  metrics.gauge("quire_verification_ended_timestamp_seconds", (report) => {
    const last = job.status?.last;
    if (last !== undefined) report(last.endedMs / 1_000, {});
  });
  metrics.gauge("quire_verification_overdue", (report) => report(job.status?.overdue === true ? 1 : 0, {}));
  metrics.gauge("quire_verification_damaged_files", (report) => report(job.damaged.length, {}));
  return {
    job,
    request: defineVerificationRequest(routing, () => job.request()),
    report: () => ({
      verification: job.status ?? null,
      damagedFiles: job.damaged.slice(0, REPORTED_FILES_MAX).map((part) => damagedFile(routing.view, part)),
    }),
  };
}

function damagedFile(view: ClusterView, { log, file, startOffset, endOffset, obstacle }: DamagedPart): DamagedFile {
  const at = log === undefined ? undefined : view.partitionOf(log);
  return {
    topic: at?.topic.name ?? "",
    partition: at?.partition.partition ?? 0,
    path: file,
    startOffset,
    endOffset,
    obstacle,
  };
}
