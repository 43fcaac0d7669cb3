import assert from "node:assert/strict";
import { test } from "node:test";
import { openFlags } from "../../src/cli/local/open-settings.ts";
import type { Quire } from "../../src/client/index.ts";
import { NODE_IDS, SecuredCluster } from "../support/secured-cluster.ts";
import { CheckedLoad } from "./checked-load.ts";

/** Flags that undo every setting of security in a settings file. */
const WITHOUT_SECURITY = openFlags({ QUIRE_CONFIG: "quire.yaml" });
const between = (tlsMode: string): string[] => [
  "--tls-mode",
  tlsMode,
  "--auth-mode",
  "optional",
  "--security-required",
  "false",
];
const PATIENT = { deliveryTimeoutMs: 60_000 };

test("a cluster without security changes to TLS and logins one broker at a time, under load, and loses nothing", async () => {
  await using cluster = await SecuredCluster.start(WITHOUT_SECURITY);
  const restartEach = async (
    flags: readonly string[],
    operator: Quire,
    loads: readonly CheckedLoad[],
  ): Promise<void> => {
    for (const nodeId of NODE_IDS) {
      await cluster.restart(nodeId, flags);
      await cluster.untilComplete(operator);
      for (const load of loads)
        await load.untilAcknowledged(`after the restart of broker ${nodeId} with [${flags.join(" ")}]`);
    }
  };
  const plain = await cluster.connect(PATIENT);
  await cluster.untilComplete(plain);
  for (const name of ["old", "new"]) await plain.topic(name).create({ partitions: 3, replicas: 3 });
  await using oldLoad = new CheckedLoad(plain.topic("old"));

  // The brokers accept TLS and logins. The administrator creates users, and programs can begin to use them.
  await restartEach(between("allow"), plain, [oldLoad]);
  const admin = await cluster.connect({ tls: cluster.adminTls });
  await admin.security.createUser("shop");
  await admin.security.changeRules({
    add: [{ principal: "user:shop", operation: "all", resource: "topic", name: "*" }],
  });
  const { secret: token } = await admin.security.createToken({ user: "shop" });
  const shop = await cluster.connect({ ...PATIENT, tls: { caFile: cluster.caFile }, token });
  await using newLoad = new CheckedLoad(shop.topic("new"));

  // The brokers use TLS with each other, and the last program without it ends.
  await restartEach(between("prefer"), admin, [oldLoad, newLoad]);
  await oldLoad.stop();
  await plain.close();

  // The brokers require both, as `quire init` has set them up.
  await restartEach([], admin, [newLoad]);
  await newLoad.stop();
  await newLoad.check();
  await oldLoad.check(shop.topic("old"));

  for (const address of cluster.addresses) {
    const use = async (options: object): Promise<unknown> =>
      (await cluster.connect({ brokers: [address], ...options })).cluster();
    await assert.rejects(use({}), { reason: "ENCRYPTION_REQUIRED" }, address);
    await assert.rejects(use({ tls: { caFile: cluster.caFile } }), { reason: "CREDENTIALS_REQUIRED" }, address);
  }
});
