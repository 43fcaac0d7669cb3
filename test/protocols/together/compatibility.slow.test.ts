/** The defaults follow the compatibility of the cluster while the brokers run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterReport } from "../../../src/cli/doctor/ask-cluster.ts";
import { resolve, show } from "../../../src/node/settings.ts";
import { changedDefaults, EffectiveConfig } from "../../../src/server/config/effective-config.ts";
import { settingValue } from "../../../src/server/config/resolve.ts";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { runQuire } from "../../support/run-quire.ts";
import { type Stage, startStage } from "./permissions/stage.ts";

const SHOP = ["all exchange /:*", "all queue /:orders*"];

test("the setting selects the defaults of a release, and a value that is set wins", () => {
  const environment = { QUIRE_COMPATIBILITY: "0.3.0", QUIRE_MQTT_ORDER_WILLS: "true" };
  const { config, origins } = resolve({ environment });
  assert.deepEqual([config.compatibility, config.auth.strictRules], ["0.3", false]);
  assert.equal(origins["auth.strictRules"], "compatibility 0.3");
  assert.equal(settingValue(config, "mqtt.orderWills"), true);
  assert.equal(resolve({ file: { name: "f", content: { compatibility: 0.4 } } }).config.auth.strictRules, true);
  assert.throws(() => resolve({ flags: { compatibility: "0.2" } }), /"0.2".* is not one of 0.3, 0.4, 0.5/);
});

test("each changed default follows the cluster in both directions, unless the broker has a value or a release of its own", () => {
  const { config } = resolve({ flags: { "mqtt-split-overlaps": "true" } });
  const effective = new EffectiveConfig(config);
  const pinned = new EffectiveConfig(resolve({ flags: { compatibility: "0.4" } }).config);
  const rows = changedDefaults(config);
  assert.deepEqual(
    rows.filter(({ isSet }) => isSet).map(({ setting }) => setting),
    ["mqtt.splitOverlaps"],
  );
  for (const release of ["0.3", "0.10", "0.3", "0.4"]) {
    for (const each of [effective, pinned]) each.follow(release);
    for (const { setting, isSet, changedIn, formerValue, newValue } of rows) {
      const valueIn = (value: string) =>
        value === "0.3" || (value === "0.4" && changedIn === "0.5") ? formerValue : newValue;
      assert.notEqual(formerValue, newValue, setting);
      assert.equal(show(effective.config, setting), isSet ? newValue : valueIn(release));
      assert.equal(show(pinned.config, setting), valueIn("0.4"));
      assert.equal(show(config, setting), newValue, "the resolved settings stay as they are");
    }
  }
});

/** Returns for some defaults whether the last broker behaves like release 0.3.0. */
async function behaviour(stage: Stage, round: number) {
  const { admin, shop } = stage;
  const succeeds = (attempt: Promise<unknown>) =>
    attempt.then(
      () => true,
      () => false,
    );
  const probe = await stage.addUser(`probe${round}`, []);
  const device = await admin.mqtt();
  const mqtt = shop.quire.topic("mqtt");
  return {
    announcesNoRecordLimit: device.connack?.properties?.maximumPacketSize === 2 * 2 ** 20,
    takesJobOptions: await succeeds(mqtt.send("on", { key: "lamp", priority: 5 })),
    refusesPassiveDeclare: !(await succeeds(probe.raw.call(1, "queue.declare", { queue: "orders", passive: true }))),
    waivesRules: await admin.publish("amq.fanout"),
  };
}

test("a change of the value reaches every broker at once, also the decisions that they remember, and outlasts restarts", async () => {
  await using stage = await startStage([...SHOP, "write topic mqtt"], 3);
  const { admin, shop, cluster } = stage;
  await shop.queue("orders");
  await shop.bind("amq.fanout", "orders");
  await shop.removeRules("all exchange /:*");
  for (const [round, release] of ["0.5", "0.3", "0.4", "0.3"].entries()) {
    if (round > 0) await admin.quire.admin.setCompatibility(release);
    assert.equal((await admin.quire.admin.compatibility()).release, release);
    for (const [name, isOld] of Object.entries(await behaviour(stage, round)))
      assert.equal(isOld, release === "0.3", `${name} with ${release}`);
  }
  for (const nodeId of [1, 2, 3]) cluster.kill(nodeId);
  await Promise.all([1, 2, 3].map((nodeId) => cluster.restart(nodeId)));
  assert.equal((await admin.quire.admin.compatibility()).release, "0.3");
  await assert.rejects(admin.quire.admin.setCompatibility("1.0"), { reason: "INVALID_FIELD" });
  await assert.rejects(shop.quire.admin.setCompatibility("0.5"), { reason: "PERMISSION_DENIED" });
});

test("a new cluster stores the setting, denials hold with it, and the doctor names the safer defaults that are not set", async () => {
  await using stage = await startStage(SHOP, 1, { compatibility: "0.3", "mqtt.orderWills": false });
  const { admin, shop } = stage;
  const { release, brokerRelease } = await admin.quire.admin.compatibility();
  assert.deepEqual([release, brokerRelease], ["0.3", "0.3"]);
  await shop.queue("orders");
  await shop.bind("amq.fanout", "orders");
  await shop.addRules("deny read exchange /:amq.fanout");
  assert.equal(await admin.publish("amq.fanout"), false);
  const { findings } = await clusterReport(admin.quire, { peers: [] });
  assert.deepEqual(
    findings.filter(({ check }) => check === "settings").map(({ summary }) => summary),
    [
      "compatibility is 0.3, so the safer defaults of amqp.confirmNeeds, mqtt.qos2InflightMax, auth.strictRules, tiering.detectCopies " +
        "are not in effect",
    ],
  );
});

test("the command shows what another value would change, and changes it", async () => {
  await using cluster = await InProcessCluster.start({ brokers: 1, flags: ["--mqtt-split-overlaps", "true"] });
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await runQuire([
      "cluster",
      "compatibility",
      ...args,
      "--brokers",
      cluster.addresses.join(),
    ]);
    assert.equal(code, 0, stderr);
    return stdout;
  };
  assert.match(await run("--set", "0.3", "--dry-run"), /auth.strictRules: true -> false \(less safe\)/);
  assert.equal(await run(), "The cluster uses the defaults of release 0.5, the newest.\n");
  assert.match(await run("--set", "0.3"), /^The cluster now uses the defaults of release 0.3 instead of 0.5/);
  const shown = await run();
  assert.match(shown, /auth.strictRules: false -> true \(safer\)\n +Some actions need further rules/);
  assert.match(shown, /mqtt.splitOverlaps: false -> true\n +No effect on broker 1/);
  assert.match(shown, /To change it: quire cluster compatibility --set 0.5\n$/);
  const { before, release, changes } = JSON.parse(await run("--set", "0.4", "--json"));
  assert.deepEqual([before, release, changes.length > 10], ["0.3", "0.4", true]);
});
