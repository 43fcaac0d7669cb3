import assert from "node:assert/strict";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { bytes, connect } from "quiremq";
import { FEATURE_LEVEL_MIN } from "../../../../src/base/feature-level.ts";
import { LAST_RELEASE, type ReleasedVersion, releasedVersion } from "../../../support/released-version.ts";
import { runQuire } from "../../../support/run-quire.ts";
import { until, WAIT_MS_MAX } from "../../../support/until.ts";
import { CheckedLoad } from "../../../system/checked-load.ts";
import { isWhole, type MixedCluster, NODE_IDS } from "../../../system/mixed-cluster.ts";
import { numbers } from "../../../system/queue-workload.ts";
import { folderDigest } from "../../../tools/doctor/folder-digest.ts";
import { upgradedCluster } from "./upgraded-cluster.ts";
import { CLIENT_OPTIONS, forEachKind } from "./upgraded-state.ts";

const found = releasedVersion("0.3.0");
const skip = typeof found === "string" && found;

/** Starts broker 1 with this release like a user, without the channel to a parent, which would keep it running. */
async function assertWaitsUnchanged(cluster: MixedCluster, reason: RegExp): Promise<void> {
  await cluster.stop(1);
  const before = folderDigest(cluster.dataFolderOf(1));
  const { code, stdout, stderr } = await runQuire(["server", ...cluster.flagsOf(1)], {
    timeoutMs: WAIT_MS_MAX,
    onOutput: (child, output) => void (reason.test(output) && !child.killed && child.kill()),
  });
  assert.match(stdout, reason, stderr);
  assert.equal(code, 0);
  assert.deepEqual(folderDigest(cluster.dataFolderOf(1)), before);
}

test("a cluster of 0.3.0 takes no new broker while it runs, and raises its level when a quorum starts again", {
  skip,
}, async () => {
  const released = found as ReleasedVersion;
  const { cluster, site } = await upgradedCluster(released);
  await using _stopped = cluster;
  await Promise.all(NODE_IDS.map((nodeId) => cluster.run(nodeId, "released")));
  const client = (await import(pathToFileURL(released.client).href)) as typeof import("quiremq");
  await using old = await client.connect({ brokers: cluster.addresses, ...CLIENT_OPTIONS });
  await until(() => isWhole(old).catch(() => false), "the cluster is whole");
  await forEachKind((kind) => kind.leave(site({ quire: old, connect: client.connect }, 1)));
  await forEachKind((kind) => kind.use(site({ quire: old, connect: client.connect }, 2), 0));
  const topic = old.topic("load", { serializer: client.bytes });
  await topic.create({ partitions: 3, replicas: 3 });
  await using load = new CheckedLoad(topic);
  await load.untilAcknowledged("before the upgrade");
  await load.stop();
  await assert.rejects(connect({ brokers: cluster.addresses, ...CLIENT_OPTIONS }), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
  });

  await assertWaitsUnchanged(cluster, /supports only feature level 9.*stop all brokers of that release/);
  const lastRelease = releasedVersion(LAST_RELEASE) as ReleasedVersion;
  for (const nodeId of NODE_IDS) await cluster.run(nodeId, lastRelease);
  await assertWaitsUnchanged(cluster, /serves the cluster at feature level 9.*quire cluster upgrade/);
  await cluster.run(1, "released");
  await until(() => isWhole(old).catch(() => false), "the cluster is whole again");
  await old.close();

  await Promise.all(NODE_IDS.map((nodeId) => cluster.stop(nodeId)));
  await Promise.all([cluster.run(1, "this"), cluster.run(2, "this")]);
  await using quire = await connect({ brokers: cluster.addresses, ...CLIENT_OPTIONS });
  assert.equal((await quire.cluster()).featureLevel, FEATURE_LEVEL_MIN);

  // A broker that was forgotten gets no link, and learns the remedy.
  await cluster.run(3, "released");
  await until(() => /^3: .*broker 3 runs a release that supports only/m.test(cluster.output), "broker 3 is refused");
  await cluster.run(3, "this");
  await until(() => isWhole(quire).catch(() => false), "the upgraded cluster is whole");
  await forEachKind((kind) => kind.use(site({ quire, connect }, 3), 1));
  await load.check(quire.topic("load", { serializer: bytes }));
  await forEachKind((kind) => kind.check(site({ quire, connect }, 1), numbers(2)));
  await assert.rejects(cluster.run(3, "released"), /format 3/);
});
