import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import type { Quire } from "../../src/client/index.ts";
import { freePortBase } from "../support/dev-ports.ts";
import { SecuredCluster } from "../support/secured-cluster.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";

let cluster: SecuredCluster;
let admin: Quire;

before(async () => {
  cluster = await SecuredCluster.start();
  admin = await cluster.connect({ tls: cluster.adminTls });
  await cluster.untilComplete(admin);
});
after(() => cluster[Symbol.asyncDispose]());

test("a program that declares what it uses runs without the permission to create, and learns nothing about hidden topics", async () => {
  const schema = { format: "json-schema", definition: '{"type":"object"}' } as const;
  const declare = async (quire: Quire): Promise<void> => {
    for (const name of ["orders", "orders.failed", "orders.replies"]) {
      assert.equal(
        (await quire.topic(name).create({ partitions: 1, ifNotExists: true, settings: { recordBytesMax: 2_000_000 } }))
          .name,
        name,
      );
    }
    await quire.topic("orders").queue("pricing").create({ deadLetterTopic: "orders.failed" });
    assert.equal((await quire.schemas().register("orders", schema)).version, 1);
  };
  await declare(admin);
  await admin.topic("secret").create({ partitions: 1 });
  await cluster.succeed("user create shop --no-password".split(" "));
  for (const rule of ["describe --topic orders*", "describe --group pricing", "read --topic quire.schemas"]) {
    await cluster.succeed(`rule allow shop ${rule}`.split(" "));
  }
  const { secret: token } = await admin.security.createToken({ user: "shop" });
  const shop = await cluster.connect({ tls: { caFile: cluster.caFile }, token });

  await declare(shop);
  const environment = {
    QUIRE_BROKERS: `grpcs://${cluster.addresses[0]}`,
    QUIRE_CA_FILE: cluster.caFile,
    QUIRE_TOKEN: token,
  };
  for (const words of ["topic create orders", "queue create pricing --topic orders"]) {
    await cluster.succeed([...words.split(" "), "--if-not-exists"], { environment });
  }

  await assert.rejects(shop.topic("orders").create(), { reason: "PERMISSION_DENIED" });
  const refusals = new Set<string>();
  for (const name of ["secret", "absent", "orders.absent"]) {
    const attempt = shop.topic(name).create({ ifNotExists: true });
    await assert.rejects(attempt, { reason: "PERMISSION_DENIED" });
    await attempt.catch((error: Error) => refusals.add(error.message.replaceAll(name, "NAME")));
  }
  assert.equal(refusals.size, 1);
});

test("cluster status explains the partitions that no topic has", async () => {
  const topic = admin.topic("payments");
  await topic.create({ partitions: 2 });
  await admin.transaction(async (tx) => {
    for (const partition of [0, 1]) await tx.send(topic, "paid", { partition });
  });
  await until(async () =>
    /REPLICAS and LEADS include \d+ internal partitions/.test((await cluster.quire(["cluster", "status"])).stdout),
  );
});

test("a broker process joins with the files of broker add, and accepts the administrator's profile", async () => {
  const port = String(await freePortBase());
  await cluster.succeed(["broker", "add", "localhost", "--folder", cluster.folder, "--port", port]);
  await cluster.restartAsProcess(4);
  await untilComplete(admin, { brokers: 4, timeoutMs: WAIT_MS_MAX });
  assert.match(await cluster.succeed(["whoami", "--brokers", `localhost:${port}`]), /admin/);
});
