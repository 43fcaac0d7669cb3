/** Uses the packages that `npm run release` has installed. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import kafkajs from "kafkajs";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { freePortBase } from "../support/dev-ports.ts";
import { temporaryFolder } from "../support/direct-files.ts";
import { PACKINGS } from "../support/kafka-records.ts";

/** A project with `quiremq-client`, one with both packages, and the programs `quire` of further installations. */
const { client, both, programs } = JSON.parse(process.argv[2] ?? "") as {
  client: string;
  both: string;
  programs: string[];
};
const QUIRE = join(both, "node_modules/.bin/quire");
const TIMEOUT_MS = 300_000;
/** Another home, because that of the person who runs the checks may name a real cluster or real keys. */
const ENVIRONMENT = { PATH: process.env["PATH"], HOME: both, AWS_EC2_METADATA_DISABLED: "true" };

async function node(cwd: string, args: readonly string[], variables = {}): Promise<string> {
  return (
    await promisify(execFile)(process.execPath, args, {
      cwd,
      env: { ...ENVIRONMENT, ...variables },
      timeout: TIMEOUT_MS,
    })
  ).stdout.trim();
}

const filesIn = (folder: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: "utf8" }).map((file) => join(folder, file));
const megabytesOf = (files: readonly string[]): number =>
  files.reduce((sum, file) => sum + statSync(file).blocks * 512, 0) / 1e6;

test("the packages are small, and the client has no native modules or install scripts", (context) => {
  const files = filesIn(join(client, "node_modules"));
  const lockfile = readFileSync(join(client, "package-lock.json"), "utf8");
  const packages = Object.keys(JSON.parse(lockfile).packages).length - 1;
  const [ofClient, ofQuire] = [megabytesOf(files), megabytesOf(filesIn(join(both, "node_modules/quiremq")))];
  context.diagnostic(
    `the client: ${ofClient.toFixed(1)} MB in ${packages} packages; quiremq itself: ${ofQuire.toFixed(1)} MB`,
  );
  assert.ok(ofClient <= 15 && packages <= 35 && ofQuire <= 20);
  assert.doesNotMatch(files.join("\n"), /\.node$/m);
  assert.doesNotMatch(lockfile, /hasInstallScript/);
});

test("the types and errors of the client fit a cluster of quiremq/testing", async () => {
  const options = [
    "--strict",
    "--skipLibCheck",
    "--module",
    "nodenext",
    "--types",
    "node",
    "--typeRoots",
    resolve("node_modules/@types"),
  ];
  await node(both, [resolve("node_modules/.bin/tsc"), ...options, "both.mts"]);
  await node(both, ["--no-addons", "both.mjs"]);
});

/** Sends a record with each of Kafka's compressions. Returns their keys. */
async function sendAsKafka(port: number): Promise<string[]> {
  const kafka = new kafkajs.Kafka({ brokers: [`127.0.0.1:${port}`], logLevel: kafkajs.logLevel.NOTHING });
  const producer = kafka.producer({ idempotent: true, retry: { retries: 8 } });
  await producer.connect();
  for (const [key, [compression, pack]] of Object.entries(PACKINGS)) {
    Object.assign(kafkajs.CompressionCodecs, {
      [compression]: () => ({ compress: async ({ buffer }: { buffer: Buffer }) => pack(buffer) }),
    });
    await producer.send({ topic: "mixed", compression, messages: [{ key, value: key.repeat(1_000) }] });
  }
  await producer.disconnect();
  return Object.keys(PACKINGS);
}

test("quire dev starts every listener and the console, and both clients read and write every compression", {
  timeout: TIMEOUT_MS,
}, async (context) => {
  const [port, [kafkaPort = 0]] = [await freePortBase(), await freePorts(12)];
  const listeners = ["kafka", "amqp", "mqtt", "rocketmq"].map(
    (name, at) => `--${name}-port-base=${kafkaPort + 3 * at}`,
  );
  const args = [QUIRE, "dev", "--json", "--tiered", `--port-base=${port}`, ...listeners];
  const dev = spawn(process.execPath, args, {
    cwd: await temporaryFolder(context),
    env: ENVIRONMENT,
    stdio: ["ignore", "pipe", "inherit"],
    timeout: TIMEOUT_MS,
  });
  const exit = once(dev, "exit");
  try {
    await Promise.race([once(dev.stdout, "data"), exit]);
    const broker = `127.0.0.1:${port}`;
    await node(both, [QUIRE, "topic", "create", "mixed", "--partitions=1", `--brokers=${broker}`]);
    const keys = await sendAsKafka(kafkaPort);
    // The client runs twice, so that each package reads the batches of the other.
    for (const name of ["quiremq-client", "quiremq", "quiremq-client"]) {
      keys.push("none", "gzip", "lz4", "zstd");
      assert.equal(
        await node(name === "quiremq" ? both : client, ["service.cjs", name, broker, "mixed", `${keys.length}`]),
        keys.join(),
      );
    }
    const get = async (path: string): Promise<string> =>
      await (await fetch(`http://127.0.0.1:${port - 100}${path}`)).text();
    assert.match(await get("/"), /assets\/main/);
    assert.match(await get("/metrics"), /^quire_/m);
  } finally {
    dev.kill();
    await exit;
  }
});

test("the command signs requests to S3 with the keys of a profile", async (context) => {
  let authorization = "";
  const server = createServer((request, response) => {
    authorization = request.headers.authorization ?? "";
    response.writeHead(403).end();
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  context.after(() => server.close());
  writeFileSync(join(both, "keys"), "[default]\naws_access_key_id = example\naws_secret_access_key = secret\n");
  const args = [
    QUIRE,
    "backup",
    "list",
    "s3://bucket/path",
    `--s3-endpoint=http://127.0.0.1:${(server.address() as AddressInfo).port}`,
  ];
  await assert.rejects(node(both, args, { AWS_SHARED_CREDENTIALS_FILE: "keys" }));
  assert.match(authorization, /^AWS4-HMAC-SHA256 Credential=example\//);
});

for (const program of [QUIRE, ...programs]) {
  test(`${program} loads all commands, makes certificates, and measures a broker`, async (context) => {
    const folder = await temporaryFolder(context);
    assert.match(await node(folder, [program, "--help"]), /quire server/);
    await node(folder, [program, "certs", "init"]);
    await node(folder, [
      program,
      "bench",
      "produce",
      "--cluster=1",
      "--partitions=1",
      "--rate=50",
      "--duration=1s",
      "--warm-up=0s",
    ]);
  });
}
