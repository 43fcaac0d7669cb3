/** A cluster that requires TLS and logins, with an open listener for its own network and one for the outside. */
import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { connect } from "node:tls";
import kafkajs, { type KafkaConfig } from "kafkajs";
import { splitAddress } from "../../src/base/address.ts";
import { silentLogger } from "../../src/base/ports.ts";
import { systemPorts } from "../../src/node/broker-ports.ts";
import { openBrokerTransport } from "../../src/node/broker-transport.ts";
import { resolve } from "../../src/node/settings.ts";
import { selfSignedSource } from "../../src/wire/tls/self-signed-source.ts";
import { MemoryMetrics } from "../support/memory-metrics.ts";
import { NODE_IDS, SecuredCluster } from "../support/secured-cluster.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";

const ADA = { mechanism: "plain", username: "ada", password: "a long password" } as const;
const ANY_CERTIFICATE = { rejectUnauthorized: false };
const folder = mkdtempSync(join(tmpdir(), "quire-listeners-"));
let cluster: SecuredCluster;

/** Returns the fingerprint of the new certificate. */
function renewCertificate(): string {
  const { cert, key } = selfSignedSource().material;
  writeFileSync(join(folder, "crt"), cert);
  writeFileSync(join(folder, "key"), key);
  return new X509Certificate(cert).fingerprint;
}

before(async () => {
  renewCertificate();
  cluster = await SecuredCluster.start(
    [
      "--kafka-internal-listen=localhost:0 --kafka-internal-tls=off --kafka-internal-login=anonymous".split(" "),
      ["--kafka-external-listen=localhost:0", `--kafka-external-cert-file=${join(folder, "crt")}`],
      [`--kafka-external-key-file=${join(folder, "key")}`, "--security-required=false"],
    ].flat(),
  );
  const admin = await cluster.connect({ tls: cluster.adminTls });
  await cluster.untilComplete(admin);
  for (const name of ["orders", "salaries"]) await admin.topic(name).create({ partitions: 3 });
  await admin.security.createUser(ADA.username, { password: ADA.password });
  const rule = { deny: false, operation: "write", resource: "topic" } as const;
  await admin.security.changeRules({
    add: [
      { ...rule, principal: "user:ANONYMOUS", name: "orders" },
      { ...rule, principal: "user:ada", name: "salaries" },
    ],
  });
});
after(async () => {
  await cluster[Symbol.asyncDispose]();
  rmSync(folder, { recursive: true });
});

const addressesOf = (listener: string): string[] =>
  NODE_IDS.map((nodeId) => String(cluster.logOf(nodeId).find(({ msg }) => msg === "serving")?.[`${listener}Address`]));

const clientOf = (listener: string, options: Partial<KafkaConfig> = {}) =>
  new kafkajs.Kafka({
    brokers: addressesOf(listener).slice(0, 1),
    connectionTimeout: WAIT_MS_MAX,
    authenticationTimeout: WAIT_MS_MAX,
    retry: { retries: 0 },
    logLevel: kafkajs.logLevel.NOTHING,
    ...options,
  });

async function viewOf(client: kafkajs.Kafka) {
  const admin = client.admin();
  try {
    await admin.connect();
    const { brokers } = await admin.describeCluster();
    return { topics: await admin.listTopics(), brokers: brokers.map(({ host, port }) => `${host}:${port}`).sort() };
  } finally {
    await admin.disconnect();
  }
}

for (const [listener, options, topic] of [
  ["internal", {}, "orders"],
  ["external", { ssl: ANY_CERTIFICATE, sasl: ADA }, "salaries"],
] as const) {
  test(`a client of the ${listener} listener learns only its addresses, and has the rules of its user`, async () => {
    const client = clientOf(listener, options);
    const expected = { topics: [topic], brokers: addressesOf(listener).sort() };
    await until(async () => JSON.stringify(await viewOf(client).catch(() => ({}))) === JSON.stringify(expected));
    const producer = client.producer({ retry: { retries: 10 } });
    await producer.connect();
    try {
      const messages = [0, 1, 2].map((partition) => ({ partition, value: "x" }));
      assert.equal((await producer.send({ topic, messages })).length, 3);
      await assert.rejects(
        producer.send({ topic: topic === "orders" ? "salaries" : "orders", messages }),
        /authorized/,
      );
    } finally {
      await producer.disconnect();
    }
  });
}

test("the external listener still needs TLS and a login, and the internal one takes a password without TLS", async () => {
  await assert.rejects(viewOf(clientOf("external", { ssl: ANY_CERTIFICATE })));
  await assert.rejects(viewOf(clientOf("external", { sasl: ADA })));
  assert.deepEqual((await viewOf(clientOf("internal", { sasl: ADA }))).topics, ["salaries"]);
});

test("the metric of certificates covers that of a listener", async () => {
  const metrics = new MemoryMetrics();
  const kafka = {
    externalListen: "127.0.0.1:1",
    externalCertFile: join(folder, "crt"),
    externalKeyFile: join(folder, "key"),
  };
  const { config } = resolve({ file: { name: "quire.yaml", content: { kafka } } });
  const transport = await openBrokerTransport({ config, ports: systemPorts, logger: silentLogger, metrics });
  const [expiry] = metrics.read("quire_certificate_expiry_timestamp_seconds");
  transport.close();
  assert.equal(expiry?.value, Date.parse(new X509Certificate(readFileSync(kafka.externalCertFile)).validTo) / 1_000);
});

test("a listener's own certificate is renewed without a restart", async () => {
  const fingerprint = renewCertificate();
  await until(async () => {
    const socket = connect({ ...splitAddress(addressesOf("external")[0] ?? ""), ...ANY_CERTIFICATE });
    await once(socket, "secureConnect");
    const shown = socket.getPeerCertificate().fingerprint;
    socket.destroy();
    return shown === fingerprint;
  });
});

test("settings that promise a protection which the listener would lack are refused", () => {
  const problemOf =
    (kafka: object, more = {}) =>
    () =>
      resolve({
        file: { name: "quire.yaml", content: { kafka: { externalListen: "127.0.0.1:1", ...kafka }, ...more } },
      });
  assert.throws(problemOf({ externalTls: "require" }), /no certificate; set kafka.externalCertFile/);
  assert.throws(problemOf({ externalLogin: "required" }), /auth.mode is off/);
  const auth = { mode: "optional", allowPlaintext: true, administrators: ["ANONYMOUS"] };
  assert.throws(problemOf({ externalLogin: "anonymous" }, { auth }), /auth.administrators has ANONYMOUS/);
  assert.throws(problemOf({ externalKeyFile: "key" }), /set both/);
  assert.throws(problemOf({ externalLogin: "anonymous" }, { security: { required: true } }), /admits clients without/);
});
