/**
 * Three brokers in this process, which change to TLS and then to another authority. The tests depend on their order.
 */
import assert from "node:assert/strict";
import { copyFileSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { connect as connectSocket, createSecureContext } from "node:tls";
import type { Logger } from "../../src/base/ports.ts";
import { untilComplete } from "../../src/cli/status/until-complete.ts";
import { connect, type Quire } from "../../src/client/index.ts";
import { type RunningBroker, startBroker } from "../../src/node/broker.ts";
import { resolve } from "../../src/node/settings.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { type CertificateFiles, makeCertificates } from "../support/certificates.ts";
import { MemoryMetrics } from "../support/memory-metrics.ts";
import { until, WAIT_MS_MAX } from "../support/until.ts";
import { connectTls, HTTP2_PREFACE, read } from "../wire/tls/tls-fixture.ts";

const brokers = new Map<number, RunningBroker>();
const folder = mkdtempSync(join(tmpdir(), "quire-tls-"));
after(async () => {
  await Promise.all([...brokers.values()].map((broker) => broker.stop()));
  rmSync(folder, { recursive: true });
});

const IDS = [1, 2, 3];
/** These tests replace the files, so they cannot use those of the fixture. */
const ours = await makeCertificates(join(folder, "ours"), { brokers: IDS });
const ports = await freePorts(6);
const [portOf, peerPortOf] = [(id: number) => ports[id - 1] as number, (id: number) => ports[id + 2] as number];
const addresses = IDS.map((id) => `127.0.0.1:${portOf(id)}`);
const caFile = join(folder, "trusted.crt");
copyFileSync(ours.caFile, caFile);
const lines: string[] = [];
const metrics = new Map<number, MemoryMetrics>();
let acknowledged = 0;

function loggerOf(id: number): Logger {
  const log = (fields: object, message: string): number => lines.push(`${id} ${message} ${JSON.stringify(fields)}`);
  const logger: Logger = { debug() {}, info: log, warn: log, error: log, child: () => logger };
  return logger;
}

async function restart(
  id: number,
  mode: string | undefined,
  { certFile, keyFile }: CertificateFiles = ours.broker(id),
): Promise<void> {
  await brokers.get(id)?.stop();
  const flags = {
    ...{ "node-id": id, "data-folder": join(folder, `data-${id}`), "disk-reserve-bytes": 0 },
    ...{
      listen: addresses[id - 1],
      "peer-listen": `127.0.0.1:${peerPortOf(id)}`,
      peers: IDS.map((id) => `${id}@127.0.0.1:${peerPortOf(id)}`).join(","),
    },
    ...(mode !== undefined && {
      "tls-mode": mode,
      "tls-cert-file": certFile,
      "tls-key-file": keyFile,
      "tls-ca-file": caFile,
    }),
  };
  const own = new MemoryMetrics();
  metrics.set(id, own);
  brokers.set(id, await startBroker(resolve({ flags }).config, { logger: loggerOf(id), metrics: own }));
}

async function client(context: TestContext, ca: string | undefined): Promise<Quire> {
  const quire = await connect({
    brokers: addresses,
    connectTimeoutMs: WAIT_MS_MAX,
    ...(ca !== undefined && { tls: { ca } }),
  });
  context.after(() => quire.close());
  return quire;
}

/** Sends a record, and waits until all three brokers have it. */
async function replicate(quire: Quire): Promise<void> {
  await untilComplete(quire, { brokers: 3, timeoutMs: WAIT_MS_MAX });
  await quire.topic("orders").send(acknowledged);
  acknowledged += 1;
  await untilComplete(quire, { brokers: 3, timeoutMs: WAIT_MS_MAX });
}

function replace(file: string, content: string): void {
  writeFileSync(`${file}.new`, content);
  renameSync(`${file}.new`, file);
}

// test/system/change-to-security.test.ts takes every broker through every step.
test("brokers in neighbouring steps of the change to TLS found a cluster, and replicate", async (context) => {
  await Promise.all([restart(1, undefined), restart(2, "allow"), restart(3, "allow")]);
  const plain = await client(context, undefined);
  await untilComplete(plain, { brokers: 3, timeoutMs: WAIT_MS_MAX });
  await plain.topic("orders").create({ partitions: 1, replicas: 3 });
  await replicate(plain);
  for (const id of [1, 2]) {
    await restart(id, "prefer");
    await replicate(plain);
  }
  await plain.close();
  const secure = await client(context, read(caFile));
  await restart(3, "require");
  await replicate(secure);
  assert.deepEqual(
    lines.filter((line) => line.includes("does not use TLS")),
    [],
    "no broker in `prefer` has tried a connection without TLS",
  );
  await assert.rejects(connect({ brokers: addresses.slice(2) }), { reason: "ENCRYPTION_REQUIRED" });
  await until(() => lines.some((line) => /^3 refused a connection .*"port":"grpc"/.test(line)));
});

test("records are acknowledged while a burst of connections waits for handshakes, of which many break off", async (context) => {
  const quire = await client(context, read(caFile));
  await replicate(quire);
  const [{ leader } = assert.fail()] = await quire.topic("orders").partitions();
  const options = {
    host: "127.0.0.1",
    port: portOf(leader ?? 1),
    secureContext: createSecureContext({ ca: read(caFile) }),
    ALPNProtocols: ["h2"],
  };
  let [left, acknowledgedMeanwhile] = [100, 0];
  for (let index = 0; index < 100; index++) {
    const socket = connectSocket(options).on("error", () => {});
    socket.once("close", () => (left -= 1));
    socket.once(["connect", "keylog", "secureConnect", "data"][index % 4] as string, () =>
      setImmediate(() => socket.destroy()),
    );
  }
  for (; left > 0; acknowledgedMeanwhile++) await quire.topic("orders").send(acknowledged++);
  assert.ok(acknowledgedMeanwhile > 1, "a record was acknowledged before the last handshake");
});

test("the brokers replicate through a change of their certificates and of the authority, and lose no connection", async (context) => {
  const next = await makeCertificates(join(folder, "next"), { brokers: IDS });
  const both = read(ours.caFile) + read(next.caFile);
  const quire = await client(context, both);
  await replicate(quire);
  const open = await connectTls(context, portOf(1), { ca: both, ALPNProtocols: ["h2"] });
  open.resume().write(HTTP2_PREFACE);
  lines.length = 0;
  const change = async (write: () => void): Promise<void> => {
    const from = lines.length;
    write();
    await until(async () => {
      await quire.topic("orders").send(acknowledged++);
      return IDS.every((id) => lines.slice(from).some((line) => line.startsWith(`${id} loaded the changed TLS files`)));
    });
  };
  await change(() => replace(caFile, both));
  const renewed = await Promise.all(IDS.map((broker) => next.issue({ broker, expiresInMs: 100 * 86_400_000 })));
  await change(() => {
    for (const [at, files] of renewed.entries())
      for (const name of ["certFile", "keyFile"] as const) replace(ours.broker(at + 1)[name], read(files[name]));
  });
  await change(() => replace(caFile, read(next.caFile)));
  assert.deepEqual(
    lines.filter((line) => /"why":"closed"|cannot connect|refused a connection on the port for brokers/.test(line)),
    [],
  );
  assert.equal(open.closed, false);
  const [own, authority] = metrics.get(1)?.read("quire_certificate_expiry_timestamp_seconds") ?? [];
  assert.deepEqual([own?.labels, authority?.labels], [{ kind: "broker" }, { kind: "authority" }]);
  assert.equal(Math.round(((own?.value ?? 0) - Date.now() / 1_000) / 86_400), 100);

  // The restarted broker trusts only the new authority, so its links show that the others dial and accept with their
  // new certificates.
  await restart(3, "require");
  const fresh = await client(context, read(next.caFile));
  await replicate(fresh);
  const values: unknown[] = [];
  for await (const { value } of fresh.topic("orders").read({ from: "earliest", to: "latest" })) values.push(value);
  assert.deepEqual(values, [...Array(acknowledged).keys()]);
});

test("a broker with the certificate of another node does not start", async () => {
  await assert.rejects(restart(3, "require", ours.broker(2)), {
    reason: "INVALID_SETTING",
    message: /certificate of broker 2, but this is broker 3/,
  });
});
