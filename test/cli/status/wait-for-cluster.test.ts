import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import {
  allowsRestart,
  criticalLines,
  furtherCriticalLines,
  isHealthy,
  isServing,
} from "../../../src/cli/status/critical-problems.ts";
import { waitForCluster } from "../../../src/cli/status/wait-for-cluster.ts";
import type { ClusterStatus, Problem, Quire } from "../../../src/client/index.ts";
import { viewOf } from "../../support/broker-views.ts";

const HEALTHY: ClusterStatus = { ...viewOf(1, [2, 3]).cluster, answeredBy: [1, 2, 3], brokenLinks: [], problems: [] };

const having = (kind: string, severity: Problem["severity"] = "critical"): ClusterStatus => ({
  ...HEALTHY,
  problems: [{ kind, severity, summary: "S", remedy: "R", sinceMs: 0, nodeId: 2, topic: undefined, group: undefined }],
});

test("without --check, the exit code is 3 only while a partition accepts no records", () => {
  const withFullDisk = (leaders: number): ClusterStatus => ({
    ...having("DISK_FULL"),
    brokers: HEALTHY.brokers.map((broker) =>
      broker.nodeId === 2 ? { ...broker, diskHealth: "full", leaders } : broker,
    ),
  });
  const serving = [HEALTHY, having("BROKER_DOWN"), having("CERTIFICATE_EXPIRED"), withFullDisk(0)];
  const stopped = [{ ...HEALTHY, leaderlessPartitions: 1 }, { ...HEALTHY, controllerNodeId: 0 }, withFullDisk(1)];
  assert.deepEqual([serving.every(isServing), stopped.some(isServing)], [true, false]);
});

/** Each step is a failed connection or a status. */
function waitThrough(steps: (QuireError | ClusterStatus)[]): Promise<ClusterStatus> {
  return waitForCluster({
    timeoutMs: undefined,
    signal: new AbortController().signal,
    withClient: (wait) =>
      steps[0] instanceof QuireError
        ? Promise.reject(steps.shift())
        : wait({ status: async () => steps.shift() } as unknown as Quire),
  });
}

test("every critical problem makes the cluster unhealthy, but only those of brokers, disks and links forbid a restart", () => {
  const verdict = (status: ClusterStatus): boolean[] => [isHealthy(status), allowsRestart(status)];
  assert.deepEqual(verdict(having("GROUP_BEHIND", "warning")), [true, true]);
  assert.deepEqual(verdict(having("DISK_FULL_SOON", "warning")), [true, true]);
  for (const kind of ["CERTIFICATE_EXPIRED", "STORE_DAMAGED", "OF_A_NEWER_RELEASE"])
    assert.deepEqual(verdict(having(kind)), [false, true], kind);
  for (const kind of ["DISK_FULL", "DISK_HUNG", "DISK_FAILING", "LINK_BROKEN", "BROKER_SILENT"])
    assert.deepEqual(verdict(having(kind)), [false, false], kind);
  assert.deepEqual(verdict({ ...HEALTHY, problemsUnknown: "no answer" }), [false, false]);
});

test("a sick disk is named once, whether or not the problems have it yet", () => {
  const brokers = HEALTHY.brokers.map((one) => (one.nodeId === 2 ? { ...one, diskHealth: "hung" as const } : one));
  assert.deepEqual(criticalLines({ ...HEALTHY, brokers }), ["Critical: The disk of broker 2 hangs."]);
  assert.deepEqual(criticalLines({ ...having("DISK_HUNG"), brokers }), ["Critical: S. R."]);
});

test("--check adds no line for a broker whose replicas are already listed as down", () => {
  const { brokers } = viewOf(1, [3]).cluster;
  for (const status of [HEALTHY, having("BROKER_DOWN")]) {
    assert.equal(criticalLines({ ...status, brokers }).length, 1);
    assert.deepEqual(furtherCriticalLines({ ...status, brokers }), []);
  }
  assert.deepEqual(furtherCriticalLines({ ...having("STORE_DAMAGED"), brokers }), ["Critical: S. R."]);
});

test("the wait outlasts brokers that have not started and a hung disk, and ends despite an expired certificate", async () => {
  const expired = having("CERTIFICATE_EXPIRED");
  const refusals = [new QuireError("BROKER_UNREACHABLE", "refused"), new QuireError("NOT_READY", "starting")];
  assert.equal(await waitThrough([...refusals, having("DISK_HUNG"), expired, HEALTHY]), expired);
});

test("the wait ends at once if the connection can never succeed", async () => {
  for (const reason of ["CREDENTIALS_REFUSED", "TLS_FAILED", "INVALID_SETTING"] as const)
    await assert.rejects(waitThrough([new QuireError(reason, "no"), HEALTHY]), { reason });
});
