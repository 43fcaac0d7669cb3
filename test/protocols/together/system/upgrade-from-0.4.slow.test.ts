/** Like upgrade-from-0.3.slow.test.ts, but under load, and without the backups, whose format is unchanged. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { connect } from "quiremq";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { type ReleasedVersion, releasedVersion } from "../../../support/released-version.ts";
import { runQuire } from "../../../support/run-quire.ts";
import { until, WAIT_MS_MAX } from "../../../support/until.ts";
import { CheckedLoad } from "../../../system/checked-load.ts";
import { isWhole, NODE_IDS } from "../../../system/mixed-cluster.ts";
import { numbers } from "../../../system/queue-workload.ts";
import { upgradedCluster } from "./upgraded-cluster.ts";
import { CLIENT_OPTIONS, forEachKind } from "./upgraded-state.ts";

const found = releasedVersion("0.4.0");
const skip = typeof found === "string" && found;
const PARTITIONS = 3;
/** The full rate would take the CPU from the brokers, which share this process. */
const LOAD_SLOWNESS = 8;

test("a cluster of 0.4.0 keeps its records and state of every kind through a rolling upgrade", { skip }, async () => {
  const released = found as ReleasedVersion;
  const { cluster, site } = await upgradedCluster(released);
  await using _stopped = cluster;
  await Promise.all(NODE_IDS.map((nodeId) => cluster.run(nodeId, "released")));
  const client = (await import(pathToFileURL(released.client).href)) as typeof import("quiremq");
  await using old = await client.connect({ brokers: cluster.addresses, ...CLIENT_OPTIONS });
  await using quire = await connect({ brokers: cluster.addresses, ...CLIENT_OPTIONS });
  const settled = (): Promise<void> => until(() => isWhole(quire).catch(() => false), "the cluster is whole");
  await settled();
  await forEachKind((kind) => kind.leave(site(old, 1)));
  const topic = old.topic("load", { serializer: client.bytes });
  await topic.create({ partitions: PARTITIONS, replicas: 3 });
  await using load = new CheckedLoad(topic, { sleep: (ms) => sleep(LOAD_SLOWNESS * ms), until });
  const restart = async (nodeId: number, version: "released" | "this"): Promise<void> => {
    for (const partition of numbers(PARTITIONS)) await load.untilAcknowledgedIn(partition);
    await cluster.run(nodeId, version);
    await settled();
    assert.doesNotMatch(cluster.log.map(({ msg }) => msg).join("\n"), /went back in time/);
  };
  const awaitHealthy = async (program: { readonly program?: string } = {}): Promise<void> => {
    const args = ["cluster", "status", "--wait", "--brokers", cluster.addresses.join()];
    const { code, stdout, stderr } = await runQuire(args, { ...program, timeoutMs: WAIT_MS_MAX });
    assert.equal(code, 0, stdout + stderr);
  };

  await restart(1, "this");
  await forEachKind((kind) => kind.use(site(quire, 3), 0));
  // Brokers of 0.4.0 report no disk health and no links, which must not look like a fault.
  await awaitHealthy();
  await restart(2, "this");
  await forEachKind((kind) => kind.use(site(old, 1), 1));

  // 0.4.0 opens a folder that this release has written. Its run must not look like a disk that went back in time.
  await restart(2, "released");
  await forEachKind((kind) => kind.use(site(old, 2), 2));
  await restart(2, "this");
  await restart(3, "this");
  await assert.rejects(quire.admin.startVerification(), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
  assert.equal(await old.raiseFeatureLevel(), NEWEST_FEATURE_LEVEL);
  await forEachKind((kind) => kind.use(site(old, 3), 3));
  await load.stop();

  // The cycle reads all that 0.4.0 has stored.
  const verified = await quire.admin.waitForVerification(await quire.admin.startVerification());
  assert.deepEqual(
    verified.map(({ verification }) => [verification?.last?.repairedFiles, verification?.damagedFiles]),
    NODE_IDS.map(() => [0, 0]),
  );
  await Promise.all([awaitHealthy(), awaitHealthy(released)]);
  await load.check();
  await forEachKind((kind) => kind.check(site(old, 1), numbers(4)));
  await assert.rejects(cluster.run(3, "released"), /this broker supports level 10 and below/);
});
