/** The checks whose faults a test cannot cause on this machine. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, replicaId, replicaSetId } from "../../../src/base/ids.ts";
import { clusterReport, remedyFor } from "../../../src/cli/doctor/ask-cluster.ts";
import { leaderlessSets } from "../../../src/cli/doctor/leaderless-sets.ts";
import type { Quire } from "../../../src/client/index.ts";
import { resolve } from "../../../src/node/settings.ts";
import { checkClock } from "../../../src/tools/doctor/check-clock.ts";
import { judgeMount, judgeOpenFiles, judgeSpace, judgeSync } from "../../../src/tools/doctor/check-disk.ts";
import { checkQuorums } from "../../../src/tools/doctor/check-quorums.ts";
import { checkExpiries, checkSettings } from "../../../src/tools/doctor/check-settings.ts";

test("free space is a warning below a tenth of the disk, and a problem below the reserve", () => {
  const severities = [500, 99, 9].map((freeBytes) => judgeSpace({ freeBytes, sizeBytes: 1_000 }, 10).severity);
  assert.deepEqual(severities, ["ok", "warning", "problem"]);
});

test("the file system of a folder is its innermost and latest mount", () => {
  const mounts = [
    "a / ext4 rw 0 0",
    "b /data xfs rw 0 0",
    "c /data nfs4 rw 0 0",
    "d /my\\040disk ext4 ro 0 0",
    "e /fast ext4 rw,nobarrier 0 0",
    "",
  ].join("\n");
  const found = ["/database", "/data/quire", "/my disk", "/fast/quire"].map((folder) => judgeMount(mounts, folder));
  assert.deepEqual(
    found.map(({ severity, summary }) => `${severity}: ${summary}`),
    [
      "ok: file system ext4 at /",
      "warning: file system nfs4 at /data",
      "problem: file system ext4 at /my disk is read-only",
      "warning: file system ext4 at /fast is mounted without barriers",
    ],
  );
});

test("slow syncs are a warning", () =>
  assert.deepEqual([judgeSync(2).severity, judgeSync(80).severity], ["ok", "warning"]));

test("the hard limit of open files must have room for all logs", () => {
  const limits = "Max processes  100  100  processes\nMax open files  1024  4096  files\n";
  assert.deepEqual(
    [100, 4_000].map((logs) => judgeOpenFiles(limits, { logs, whose: "it" }).severity),
    ["ok", "warning"],
  );
});

test("a clock that differs from another broker's is a warning, and a problem if the brokers do not count it as agreeing", () => {
  const severities = [900, -30_000, 600_000].map(
    (aheadMs) => checkClock({ nowMs: 0, savedMs: undefined, peers: [{ name: "b", aheadMs }] })[0]?.severity,
  );
  assert.deepEqual(severities, ["ok", "warning", "problem"]);
});

test("a broker that listens beyond loopback is a warning, which names the missing protection", () => {
  const { config } = resolve({ flags: { "data-folder": "/data" } });
  const open = { ...config, listen: "10.0.0.1:9701" };
  const tls = { ...config.tls, certFile: "broker.crt", mode: "require" } as const;
  const auth = { ...config.auth, mode: "required" } as const;
  const warning = "warning: the broker listens at 10.0.0.1:9701 without requiring";
  assert.deepEqual(
    [config, open, { ...open, tls }, { ...open, auth }, { ...open, tls, auth }]
      .map(checkSettings)
      .map(({ severity, summary }) => `${severity}: ${summary}`),
    ["ok: valid", `${warning} TLS and logins`, `${warning} logins`, `${warning} TLS`, "ok: valid"],
  );
});

test("a certificate is a warning in its last 30 days", () => {
  const expiries = [31, 29].map((days) => ({
    kind: "broker" as const,
    file: `${days}.crt`,
    subject: "",
    expiresMs: days * 86_400_000,
  }));
  assert.deepEqual(
    checkExpiries(expiries, 0).map(({ command }) => command),
    [undefined, "quire certs renew"],
  );
});

test("a broker that an earlier recovery has declared lost counts in no quorum", () => {
  const voters = [1, 2, 3].map((id) => ({ nodeId: nodeId(id), replicaId: replicaId(id) }));
  const copies = [{ replicaSetId: replicaSetId(1), log: { configuration: { voters, w: 2, r: 2, learners: [] } } }];
  const commandWith = (lost: number[]) =>
    checkQuorums({ missing: [2], lost, copies, cluster: undefined }, (words) => words)[0]?.command;
  assert.deepEqual([commandWith([]), commandWith([3])], [undefined, "recover --lost 2"]);
});

test("the advice for a running cluster names the recovery only if a leader is missing and a log is in doubt", () => {
  const inDoubt = { alive: true, conditions: ["doubt"] } as const;
  assert.match(remedyFor([inDoubt], true), /^Stop no broker.* still has no leader .* recover --lost none/);
  assert.match(remedyFor([inDoubt, { alive: false, conditions: ["down"] }], true), /^Start all brokers/);
  assert.doesNotMatch(remedyFor([inDoubt], false), /recover/);
  assert.doesNotMatch(remedyFor([{ alive: true, conditions: ["leaderless"] }], true), /recover/);
});

test("a recovery is proposed for a running cluster only if the missing brokers explain a missing leader", () => {
  const brokers = [1, 2, 3, 4].map((id) => ({ nodeId: id }));
  const isProposed = (missing: number[], lacking: "controller" | "coordinator" | number[]): boolean => {
    const cluster = {
      brokers,
      controllerNodeId: lacking === "controller" ? 0 : 1,
      leaderlessPartitions: lacking === "controller" ? 0 : 1,
    };
    const topics =
      typeof lacking === "string"
        ? []
        : [{ writeQuorum: 2, readQuorum: 2, partitionStates: [{ replicas: lacking, leader: undefined }] }];
    return (
      checkQuorums(
        { missing, lost: [], copies: [], cluster: { leaderless: leaderlessSets(cluster, topics, 3) } },
        String,
      ).length > 0
    );
  };
  assert.deepEqual([isProposed([3], "controller"), isProposed([2, 3], "controller")], [false, true]);
  assert.deepEqual([isProposed([3], "coordinator"), isProposed([2, 3], "coordinator")], [false, true]);
  assert.deepEqual(
    [isProposed([3, 4], [1, 2, 3]), isProposed([2, 3], [1, 2, 3]), isProposed([3], [1, 3])],
    [false, true, true],
  );
});

test("each problem of the cluster is a finding of its own, also among many of one kind", async () => {
  const summaries = [0, 1, 2, 3, 4].map((at) => `q${at} has no worker`);
  const problems = summaries.map((summary) => ({ kind: "QUEUE_NO_WORKER", severity: "warning", summary, remedy: "R" }));
  const cluster = { brokers: [], incomplete: [], controllerNodeId: 1, partitions: 0, leaderlessPartitions: 0 };
  const quire = {
    status: async () => ({ ...cluster, brokenLinks: [], problems }),
  };
  const { findings } = await clusterReport(quire as unknown as Quire, { peers: [] });
  assert.deepEqual(
    findings.slice(1).map(({ summary }) => summary),
    summaries,
  );
});
