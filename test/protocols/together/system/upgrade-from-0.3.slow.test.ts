/** The tests are the steps of one upgrade. Each continues with the cluster that the previous one has left. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { connect, type Quire } from "quiremq";
import { NEWEST_FEATURE_LEVEL } from "../../../../src/base/feature-level.ts";
import { InProcessCluster } from "../../../support/in-process-cluster.ts";
import { type ReleasedVersion, releasedVersion } from "../../../support/released-version.ts";
import { runQuire } from "../../../support/run-quire.ts";
import { until } from "../../../support/until.ts";
import { isWhole, type MixedCluster, NODE_IDS } from "../../../system/mixed-cluster.ts";
import { numbers } from "../../../system/queue-workload.ts";
import { flagsWith, type UpgradedCluster, upgradedCluster } from "./upgraded-cluster.ts";
import { CLIENT_OPTIONS, forEachKind, USER } from "./upgraded-state.ts";

const found = releasedVersion("0.3.0");
const released = found as ReleasedVersion;
const skip = typeof found === "string" && found;

let cluster: MixedCluster;
let site: UpgradedCluster["site"];
let old: Quire;
let quire: Quire;
let rounds = 0;
let hasFailed = false;

before(async () => {
  if (skip) return;
  ({ cluster, site } = await upgradedCluster(released));
  const starting = Promise.all(NODE_IDS.map((nodeId) => cluster.run(nodeId, "released")));
  const [oldClient] = await Promise.all([
    import(pathToFileURL(released.client).href) as Promise<{ connect: typeof connect }>,
    starting,
  ]);
  old = await oldClient.connect({ brokers: cluster.addresses, ...CLIENT_OPTIONS });
  quire = await connect({ brokers: cluster.addresses, ...CLIENT_OPTIONS });
});

after(async () => {
  await Promise.allSettled([old?.close(), quire?.close()]);
  await cluster?.[Symbol.asyncDispose]();
});

function step(claim: string, run: () => Promise<void>): void {
  test(claim, { skip }, async (context) => {
    if (hasFailed) return context.skip("an earlier step has failed");
    hasFailed = true;
    await run();
    hasFailed = false;
  });
}

const backup = (): string => join(cluster.folder, "backup");
const round = async (client: Quire, nodeId: number): Promise<void> => {
  await forEachKind((kind) => kind.use(site(client, nodeId), rounds));
  rounds += 1;
};
const settled = (): Promise<void> => until(() => isWhole(quire).catch(() => false), "the cluster is whole");
const restart = (nodeId: number, version: "released" | "this"): Promise<void> =>
  cluster.run(nodeId, version).then(settled);
const command = async (
  args: readonly string[],
  { program = undefined as string | undefined, brokers = cluster.addresses } = {},
): Promise<string> => {
  const { code, stdout, stderr } = await runQuire(
    [...args, "--brokers", brokers.join()],
    program === undefined ? {} : { program },
  );
  assert.equal(code, 0, stderr);
  return stdout;
};

step("0.3.0 gets state of every kind, and makes a backup", async () => {
  await settled();
  await forEachKind((kind) => kind.leave(site(old, 1)));
  await round(old, 1);
  await command(["backup", "create", backup()], released);
});

step("today's client and commands work with brokers of 0.3.0, and refuse what those would ignore", async () => {
  await round(quire, 2);
  await assert.rejects(quire.amqp().declare("vhost", { name: "typed", defaultQueueType: "quorum" }), {
    reason: "FEATURE_LEVEL_UNSUPPORTED",
  });
  assert.match(await command(["cluster", "status"]), /level/i);
  await command(["backup", "create", join(cluster.folder, "newer")]);
  await command(
    ["restore", join(cluster.folder, "newer"), "--topic", "mail", "--rename", "mail=copy", "--yes"],
    released,
  );
  assert.deepEqual(await quire.topic("copy").offsets("latest"), await quire.topic("mail").offsets("latest"));
  await quire.topic("copy").delete();
});

step("brokers of both releases work together", async () => {
  await restart(1, "this");
  await round(old, 1);
  await restart(2, "this");
  await round(quire, 3);
});

step("0.3.0 continues with all that today's leaders have written below level 10", async () => {
  // Each stop leaves brokers of only one release, so these lead all partitions and the metadata.
  await cluster.stop(3);
  await forEachKind((kind) => kind.change?.(site(quire, 1)));
  await round(quire, 1);
  await restart(3, "released");
  await restart(1, "released");
  await cluster.stop(2);
  await round(quire, 1);
  await restart(2, "this");
});

step("the level rises only when all brokers are upgraded, and the client of 0.3.0 keeps working", async () => {
  await restart(1, "this");
  // A controller of 0.3.0 knows no higher level, and answers with the current one.
  assert.match(
    String(await quire.raiseFeatureLevel().catch(({ reason }) => reason)),
    /^(9|FEATURE_LEVEL_UNSUPPORTED)$/,
  );
  await restart(3, "this");
  await command(["cluster", "upgrade"]);
  assert.equal((await quire.cluster()).featureLevel, NEWEST_FEATURE_LEVEL);
  await round(old, 2);
});

step("everything is whole, and 0.3.0 refuses the data folder", async () => {
  await forEachKind((kind) => kind.check(site(old, 3), numbers(rounds)));
  // A folder that seems to have moved would stop all deletions in the store.
  assert.doesNotMatch(readdirSync(join(cluster.folder, "store/claims")).join(), /moved|_copy_/);
  await assert.rejects(cluster.run(3, "released"), /it has format 3, and this release knows formats up to 2/);
});

step("today's program restores the backup of 0.3.0 whole", async () => {
  await using target = await InProcessCluster.start({
    brokers: 1,
    amqp: true,
    mqtt: true,
    kafka: true,
    flags: flagsWith(join(cluster.folder, "other")),
  });
  await target.untilComplete(1);
  await command(["restore", backup(), "--replicas", "1", "--yes"], { brokers: target.addresses });
  const [grpc = "", amqp = "", mqtt = "", kafka = ""] = [
    target.addresses,
    target.amqpAddresses,
    target.mqttAddresses,
    target.kafkaAddresses,
  ].flat();
  const restored = { quire: await target.connect(CLIENT_OPTIONS), grpc, amqp, mqtt, kafka };
  // Backups have no passwords.
  await restored.quire.security.updateUser(USER.user, { password: USER.password });
  await forEachKind((kind) => kind.check(restored, [0]));
});
