import assert from "node:assert/strict";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { connect } from "quiremq";
import { LAST_RELEASE, type ReleasedVersion, releasedVersion } from "../../../support/released-version.ts";
import { runQuire } from "../../../support/run-quire.ts";
import { until, WAIT_MS_MAX } from "../../../support/until.ts";
import { isWhole, NODE_IDS } from "../../../system/mixed-cluster.ts";
import { numbers } from "../../../system/queue-workload.ts";
import { Ledgers } from "./ledgers.ts";
import { upgradedCluster } from "./upgraded-cluster.ts";
import { CLIENT_OPTIONS, forEachKind } from "./upgraded-state.ts";

const found = releasedVersion(LAST_RELEASE);
const skip = typeof found === "string" && found;

test("a cluster of the last release is upgraded and rolled back broker by broker under load in five protocols", {
  skip,
}, async () => {
  const released = found as ReleasedVersion;
  const { cluster, addresses, site } = await upgradedCluster(released);
  await using _stopped = cluster;
  await Promise.all(NODE_IDS.map((nodeId) => cluster.run(nodeId, "released")));
  const client = (await import(pathToFileURL(released.client).href)) as typeof import("quiremq");
  await using old = await client.connect({ brokers: cluster.addresses, ...CLIENT_OPTIONS });
  await using quire = await connect({ brokers: cluster.addresses, ...CLIENT_OPTIONS });
  const settled = (): Promise<void> => until(() => isWhole(quire).catch(() => false), "the cluster is whole");
  await settled();
  await forEachKind((kind) => kind.leave(site({ quire: old, connect: client.connect }, 1)));
  await using ledgers = new Ledgers({ admin: quire, addresses });
  const restart = async (nodeId: number, version: "released" | "this"): Promise<void> => {
    await ledgers.untilAcknowledged();
    await cluster.run(nodeId, version);
    await settled();
  };
  const awaitHealthy = async (program: { readonly program?: string } = {}): Promise<void> => {
    const args = ["cluster", "status", "--wait", "--brokers", cluster.addresses.join()];
    const { code, stdout, stderr } = await runQuire(args, { ...program, timeoutMs: WAIT_MS_MAX });
    assert.equal(code, 0, stdout + stderr);
  };

  await restart(1, "this");
  await forEachKind((kind) => kind.use(site({ quire, connect }, 3), 0));
  await restart(2, "this");
  await forEachKind((kind) => kind.use(site({ quire: old, connect: client.connect }, 1), 1));
  await forEachKind((kind) => kind.change?.(site({ quire, connect }, 2)));
  await restart(3, "this");

  await restart(2, "released");
  await forEachKind((kind) => kind.use(site({ quire: old, connect: client.connect }, 2), 2));
  await restart(2, "this");
  await ledgers.untilAcknowledged();
  await ledgers.check();
  assert.doesNotMatch(cluster.output, /went back in time/);

  // The cycle reads all that both releases have stored.
  const verified = await quire.admin.waitForVerification(await quire.admin.startVerification());
  assert.deepEqual(
    verified.map(({ verification }) => [verification?.last?.repairedFiles, verification?.damagedFiles]),
    NODE_IDS.map(() => [0, 0]),
  );
  await Promise.all([awaitHealthy(), awaitHealthy(released)]);
  await forEachKind((kind) => kind.check(site({ quire: old, connect: client.connect }, 1), numbers(3)));
});
