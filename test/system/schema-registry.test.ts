import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { bytes, connect } from "../../src/client/index.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { runQuire } from "../support/run-quire.ts";
import { framed, startRegistry } from "../tools/registry/mock-registry.ts";

const ORDER = { type: "record", name: "Order", fields: [{ name: "amount", type: "int" }] };

test("the command line and the console show and find the values of Avro records", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-registry-"));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "login"), "ada:p@ss\n");
  await using registry = await startRegistry({
    "/schemas/ids/1": { schema: JSON.stringify(ORDER) },
    "/schemas/ids/2": { schema: '"string"' },
  });
  await using cluster = await InProcessCluster.start({
    brokers: 1,
    http: true,
    flags: ["--http-schema-registry", registry.url, "--http-schema-registry-login-file", join(folder, "login")],
  });
  await using quire = await connect({ brokers: cluster.addresses });
  const topic = quire.topic("orders", { serializer: bytes });
  await topic.create({ partitions: 1 });
  await topic.send(framed(1, Buffer.of(34)), { key: framed(2, Buffer.of(2, 107)) });
  await topic.sendAll([framed(1, Buffer.of(36)), framed(3)]);

  const consume = (url: string, ...more: string[]) =>
    runQuire(["consume", "orders", "--brokers", cluster.addresses.join(), "--registry", url, ...more]);
  const plain = await consume(registry.urlWithLogin, "--to-end", "--key-separator", " ");
  assert.deepEqual(plain.stdout.split("\n").slice(0, 2), ['"k" {"amount":17}', ' {"amount":18}']);
  assert.match(plain.stderr, /offset 2 of partition 0 is not decoded: .* has no schema 3/);
  const found = JSON.parse(
    (await consume(registry.urlWithLogin, "--to-end", "--json", "--filter", "amount=18")).stdout,
  );
  assert.deepEqual([found.offset, found.decodedValue, found.value], [1, { amount: 18 }, "\0\0\0\0\x01$"]);
  const refused = await consume(registry.url, "--group", "g", "--count", "1");
  assert.deepEqual([refused.stdout, refused.code === 0], ["", false]);
  assert.match(refused.stderr, /status 401/);

  const records = `http://${cluster.httpAddresses[0]}/api/topics/orders/records`;
  const { value } = JSON.parse(await (await fetch(`${records}/0/0`)).text());
  assert.deepEqual(
    [value.preview, value.decoded.format, value.decoded.data.preview],
    ["000000000122", "Avro", '{"amount":17}'],
  );
  const lines = (await (await fetch(`${records}?from=earliest&text=18`)).text()).trim().split("\n");
  assert.deepEqual(
    lines.flatMap((line) => JSON.parse(line).record?.value.decoded.data.preview ?? []),
    ['{"amount":18}'],
  );
});
