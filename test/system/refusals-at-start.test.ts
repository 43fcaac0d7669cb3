import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { type TestContext, test } from "node:test";
import { QuireError } from "../../src/base/errors.ts";
import { exitCodeOf } from "../../src/cli/command-line/exit-codes.ts";
import { encodeCheckedJson } from "../../src/core/storage/checked-json.ts";
import { InProcessBroker } from "../support/in-process-broker.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { runQuire } from "../support/run-quire.ts";
import { WAIT_MS_MAX } from "../support/until.ts";

/** Runs `quire server`, which must fail with a single line on standard error. Returns this line. */
async function commandRefusal(
  flags: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<string> {
  const { code, stderr } = await runQuire(["server", ...flags], { environment, timeoutMs: WAIT_MS_MAX });
  assert.ok(code === 1 || code === 2, `exit code ${code}: ${stderr}`);
  const lines = stderr.trimEnd().split("\n");
  assert.ok(lines.length === 1 && lines[0]?.startsWith("quire: "), stderr);
  return stderr;
}

/** Like `commandRefusal`, without the cost of a process. The command prints the message of a `QuireError` as it is. */
async function refusal(flags: readonly string[]): Promise<string> {
  const broker = new InProcessBroker({ nodeId: 1, address: "", flags });
  const thrown: unknown = await broker.start().then(
    () => broker.stop(),
    (error: unknown) => error,
  );
  assert.ok(thrown instanceof QuireError, `the broker ended with ${thrown}`);
  assert.ok([1, 2].includes(exitCodeOf(thrown)), `exit code ${exitCodeOf(thrown)}: ${thrown.message}`);
  assert.doesNotMatch(thrown.message, /\n/);
  return thrown.message;
}

/**
 * Returns the hashes of all files in a folder, except LevelDB's own log files, which change with each attempt to open
 * the database.
 */
function contents(folder: string): Record<string, string> {
  const files = fs
    .readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((name) => fs.statSync(path.join(folder, name)).isFile());
  const hash = (name: string): string =>
    createHash("sha256")
      .update(fs.readFileSync(path.join(folder, name)))
      .digest("hex");
  return Object.fromEntries(files.filter((name) => !/^db\/LOG/.test(name)).map((name) => [name, hash(name)]));
}

/** Starts a cluster of one broker with a record in it. Returns also the flags of the broker. */
async function startWithRecord(
  t: TestContext,
): Promise<{ cluster: InProcessCluster; flags: readonly string[]; folder: string; identity: string }> {
  const cluster = await InProcessCluster.start({ brokers: 1 });
  t.after(() => cluster[Symbol.asyncDispose]());
  const topic = (await cluster.connect()).topic<string>("kept");
  await topic.create();
  await topic.send("still here");
  const folder = cluster.dataFolder(1);
  return { cluster, flags: cluster.broker(1).flags, folder, identity: path.join(folder, "identity") };
}

/** Starts the broker again and checks that it has its record. */
async function restartAndCheck(cluster: InProcessCluster): Promise<void> {
  await cluster.broker(1).start();
  const values: unknown[] = [];
  for await (const record of (await cluster.connect()).topic<string>("kept").read({ to: "latest" }))
    values.push(record.value);
  assert.deepEqual(values, ["still here"]);
}

const withFlag = (flags: readonly string[], flag: string, value: string): string[] =>
  flags.map((word, at) => (flags[at - 1] === flag ? value : word));

test("a data folder that another process uses is refused with the id of this process, which continues", async (t) => {
  const { cluster, flags, folder } = await startWithRecord(t);
  const elsewhere = withFlag(withFlag(flags, "--listen", "127.0.0.1:0"), "--peer-listen", "127.0.0.1:0");
  const message = await commandRefusal(elsewhere);
  assert.ok(message.includes(folder) && message.includes(`in use by process ${process.pid};`), message);
  assert.match(message, /give this broker another folder/);
  assert.equal(fs.readFileSync(path.join(folder, "broker.pid"), "utf8").trim(), String(process.pid));
  await (await cluster.connect()).topic<string>("kept").send("more");
});

test("a data folder of another node or another format is refused and not changed", async (t) => {
  const { cluster, flags, folder, identity } = await startWithRecord(t);
  await cluster.broker(1).stop();
  const own = fs.readFileSync(identity);
  const before = contents(folder);
  const otherNode = withFlag(withFlag(flags, "--node-id", "2"), "--peers", "2@127.0.0.1:9");
  assert.match(
    await commandRefusal(otherNode),
    /belongs to broker 1, and this is broker 2; give each broker its own data folder, or correct nodeId/,
  );
  assert.deepEqual(contents(folder), before);

  const later = encodeCheckedJson({ ...JSON.parse(own.toString("utf8", 9)), formatVersion: 7 });
  fs.writeFileSync(identity, later);
  const changed = contents(folder);
  assert.match(
    await refusal(flags),
    /it has format 7, and this release knows formats up to 3; run the release that wrote it/,
  );
  assert.deepEqual(contents(folder), changed);
  fs.writeFileSync(identity, own);
  await restartAndCheck(cluster);
});

test("a data folder with files of different clusters, or without its database, is refused and can be repaired", async (t) => {
  const [{ cluster, flags, folder, identity }, other] = [await startWithRecord(t), await startWithRecord(t)];
  await Promise.all([cluster.broker(1).stop(), other.cluster.broker(1).stop()]);
  const own = fs.readFileSync(identity);
  const clusterIdOf = (bytes: Buffer): string => JSON.parse(bytes.toString("utf8", 9)).clusterId;
  const foreign = fs.readFileSync(other.identity);
  fs.writeFileSync(identity, foreign);
  const mixed = await refusal(flags);
  assert.ok(mixed.includes(`cluster ${clusterIdOf(own)}`), mixed);
  assert.match(mixed, /restore both from the same broker/);

  // The identity file names another cluster than the database.
  fs.writeFileSync(
    identity,
    encodeCheckedJson({ ...JSON.parse(own.toString("utf8", 9)), clusterId: clusterIdOf(foreign) }),
  );
  const moved = await refusal(flags);
  assert.ok(
    moved.includes(
      `it belongs to cluster ${clusterIdOf(foreign)}, and this is cluster ${clusterIdOf(own)}; correct the list of peers`,
    ),
    moved,
  );

  // Without its database, the broker does not know its votes, and must not return with the same incarnation.
  fs.writeFileSync(identity, own);
  const databases = ["db", "db-copy"].map((name) => path.join(folder, name));
  for (const database of databases) fs.renameSync(database, `${database}.aside`);
  const withoutDatabase = await refusal(flags);
  assert.match(
    withoutDatabase,
    /its database belongs to none; restore the database, or remove the folder and restart this broker/,
  );
  for (const database of databases) {
    fs.rmSync(database, { recursive: true });
    fs.renameSync(`${database}.aside`, database);
  }
  await restartAndCheck(cluster);
});

test("a port in use is refused before any file is written", async (t) => {
  const { cluster, flags } = await startWithRecord(t);
  const folder = path.join(cluster.folder, "new");
  const blank = withFlag(withFlag(flags, "--data-folder", folder), "--peers", "1@127.0.0.1:9");
  const [listen = "", peerListen = ""] = ["--listen", "--peer-listen"].map((flag) => flags[flags.indexOf(flag) + 1]);
  const taken = await commandRefusal(withFlag(blank, "--peer-listen", "127.0.0.1:0"));
  assert.ok(taken.includes(`cannot listen at ${listen}`) && taken.includes("choose another address (listen)"), taken);
  const peerTaken = await refusal(withFlag(blank, "--listen", "127.0.0.1:0"));
  assert.ok(
    peerTaken.includes(`cannot listen at ${peerListen}`) && peerTaken.includes("choose another address (peerListen)"),
    peerTaken,
  );
  assert.equal(fs.existsSync(folder), false);
});

test("misspelt, contradictory and invalid settings are refused by name before any file is written", async (t) => {
  const parent = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
  t.after(() => fs.rmSync(parent, { recursive: true, force: true }));
  const folder = path.join(parent, "new");
  const base = [
    "--data-folder",
    folder,
    "--listen",
    "127.0.0.1:0",
    "--peer-listen",
    "127.0.0.1:0",
    "--http-listen",
    "off",
  ];
  const file = path.join(parent, "quire.yaml");
  fs.writeFileSync(file, "nodeId: 1\ntopics:\n  retentionMS: 5d\n");
  assert.match(
    await commandRefusal([...base, "--config", file]),
    /quire\.yaml: setting topics\.retentionMS is not a setting; did you mean topics\.retentionMs\?/,
  );
  assert.match(
    await commandRefusal(base, { QUIRE_NOD_ID: "1" }),
    /environment variable QUIRE_NOD_ID is not a setting; did you mean QUIRE_NODE_ID\?/,
  );
  assert.match(
    await refusal([...base, "--cache-bytes-max", "1MiB"]),
    /cache\.bytesMax is "1MiB" \(flag --cache-bytes-max\), which is outside 4 MiB to 64 GiB/,
  );
  const peers = ["--node-id", "4", "--peers", "1@127.0.0.1:7,2@127.0.0.1:8,3@127.0.0.1:9"];
  assert.match(
    await refusal([...base, ...peers]),
    /nodeId 4 is not among peers \(1, 2, 3\); add 4@host:port, or set join instead/,
  );
  assert.equal(fs.existsSync(folder), false);
});
