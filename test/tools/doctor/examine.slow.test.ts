import assert from "node:assert/strict";
import { execSync } from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { createServer } from "node:net";
import os from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { portOf } from "../../../src/base/address.ts";
import { askCluster } from "../../../src/cli/doctor/ask-cluster.ts";
import { encodeCheckedJson } from "../../../src/core/storage/checked-json.ts";
import { startBroker } from "../../../src/node/broker.ts";
import { machineBrokers } from "../../../src/server/config/machine-brokers.ts";
import { checkFolder, moveAwayCommand } from "../../../src/tools/doctor/check-folder.ts";
import { examine } from "../../../src/tools/doctor/examine.ts";
import type { Finding } from "../../../src/tools/doctor/finding.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { makeCertificates } from "../../support/certificates.ts";
import { pretendPlatform } from "../../support/pretend-platform.ts";
import { until } from "../../support/until.ts";
import { folderDigest } from "./folder-digest.ts";
import { configOf, copyOfFolder, damage, LOGS, parent, segmentOf, withBroker } from "./stopped-broker.ts";

/** Returns the warnings and problems, except those about the disk of this machine. Fails if the folder changes. */
async function troubleOf(
  folder: string,
  flags: Readonly<Record<string, unknown>> = {},
  isDeep = false,
): Promise<Finding[]> {
  const digest = fs.existsSync(folder) ? folderDigest(folder) : undefined;
  const askCluster = () => assert.fail("the broker is stopped");
  const config = configOf(folder, flags);
  const { findings } = await examine({
    config,
    machine: machineBrokers(config),
    isDeep,
    doctorCommand: (words) => `quire doctor ${words}`,
    askCluster,
  });
  assert.deepEqual(fs.existsSync(folder) ? folderDigest(folder) : undefined, digest);
  return findings.filter(({ check, remedy }) => remedy !== undefined && check !== "disk");
}

const textOf = (findings: readonly Finding[]): string =>
  findings
    .map(({ severity, check, summary, command = "" }) => `${severity} ${check}: ${summary} $ ${command}`)
    .join("\n");

test("a healthy folder has no findings, also after a check of all checksums", async () =>
  assert.deepEqual(await troubleOf(copyOfFolder(), {}, true), []));

test("the doctor checks the folder of tiering.store, and creates nothing there", async () => {
  const [folder, store] = [copyOfFolder(), join(parent, "tiers")];
  const trouble = async (value: string) => textOf(await troubleOf(folder, { "tiering-store": value }));
  assert.match(await trouble(store), /^warning store: \S+ does not exist/);
  fs.mkdirSync(store);
  fs.mkdirSync(join(store, "topics"));
  assert.deepEqual([await trouble(store), fs.readdirSync(store)], ["", ["topics"]]);
  assert.match(await trouble("gs://b"), /^problem store: .* is no value for tiering.store/);
});

const CASES: readonly (readonly [string, (folder: string) => void, RegExp])[] = [
  ["a missing folder", (folder) => fs.rmSync(folder, { recursive: true }), /^warning folder: \S+ has no data/],
  [
    "a damaged identity file",
    (folder) => damage(join(folder, "identity"), "nodeId"),
    /^warning folder: the identity file .* is damaged/,
  ],
  [
    "one lost database",
    (folder) => fs.rmSync(join(folder, "db", "CURRENT")),
    /^warning database: the database in \S+copy-\d+\/db is missing/,
  ],
  [
    "tables of one database that would end LevelDB",
    (folder) => {
      const tables = fs.readdirSync(join(folder, "db")).filter((name) => name.endsWith(".ldb"));
      // The first key is now shorter than LevelDB asserts.
      for (const path of tables.map((name) => join(folder, "db", name)))
        fs.writeFileSync(path, fs.readFileSync(path).fill(5, 1, 2));
    },
    /^warning database: the database in \S+copy-\d+\/db is missing, incomplete or damaged/,
  ],
  [
    "an unreadable file of one database",
    (folder) => {
      fs.rmSync(join(folder, "db", "CURRENT"));
      fs.mkdirSync(join(folder, "db", "CURRENT"));
    },
    /^warning database: the database in \S+copy-\d+\/db is missing, incomplete or damaged/,
  ],
  [
    "two lost databases",
    (folder) => ["db", "db-copy"].forEach((name) => fs.rmSync(join(folder, name, "CURRENT"))),
    /^problem database: .* its copy is damaged .* \$ mv \S+ \S+\.broken$/,
  ],
  [
    "two databases without their logs",
    (folder) => {
      for (const file of fs.readdirSync(folder, { recursive: true, encoding: "utf8" }))
        if (/^db.*\.log$/.test(file)) fs.rmSync(join(folder, file));
    },
    /^warning database: both copies went back in time/,
  ],
  [
    "a short log without other replicas",
    (folder) => fs.truncateSync(segmentOf(folder, LOGS.orders), 500),
    /^problem logs: orders\/0 is damaged, and has no other replica.* \$ quire doctor recover --lost none$/,
  ],
  [
    "a failed opening",
    (folder) => fs.writeFileSync(join(folder, "logs", LOGS.orders, "unsure"), ""),
    /^problem logs: a write, a sync or the opening .*\/1-2 /,
  ],
  [
    "a small log that has failed",
    (folder) => fs.writeFileSync(join(folder, "logs", "7-8.failed"), ""),
    /^problem logs: a write, a sync or the opening .*\/7-8 /,
  ],
  [
    "a log that was set aside",
    (folder) => fs.mkdirSync(join(folder, "logs", "1-2.damaged")),
    /^warning logs: 1 damaged log set aside.* \$ rm -r /,
  ],
  [
    "a file that its owner may not write",
    (folder) => fs.chmodSync(join(folder, "identity"), 0o400),
    /^problem folder: .*identity \$ chmod -R u\+rwX/,
  ],
  [
    "a clock that was set back",
    (folder) => fs.writeFileSync(join(folder, "time"), encodeCheckedJson({ clusterTimeMs: Date.now() + 86_400_000 })),
    /^problem clock: the clock is .* behind the time that the broker saved last/,
  ],
];

for (const [name, change, expected] of CASES) {
  test(`the doctor names ${name}, and nothing else`, async () => {
    const folder = copyOfFolder();
    change(folder);
    const findings = await troubleOf(folder);
    assert.match(textOf(findings), expected);
    assert.equal(findings.length, 1, textOf(findings));
  });
}

test("the folders of further brokers do not count as contents of the first one's", async () => {
  const folder = copyOfFolder();
  fs.mkdirSync(join(folder, "broker-1001", "logs", "1-2.damaged"), { recursive: true });
  assert.deepEqual(await troubleOf(folder), []);
  for (const name of fs.readdirSync(folder))
    if (name !== "broker-1001") fs.rmSync(join(folder, name), { recursive: true });
  assert.match(textOf(await troubleOf(folder)), /^warning folder: \S+ has no data \$ $/);
});

test("the command that moves a lost folder away leaves the folders of further brokers", {
  skip: process.platform === "win32",
}, async () => {
  const folder = copyOfFolder();
  fs.mkdirSync(join(folder, "broker-1001"));
  for (const name of ["db", "db-copy"]) fs.rmSync(join(folder, name, "CURRENT"));
  const [finding] = await troubleOf(folder);
  execSync(finding?.command ?? assert.fail("the doctor has a command"));
  assert.deepEqual(fs.readdirSync(folder), ["broker-1001"]);
  assert.ok(fs.existsSync(segmentOf(`${folder}.broken`, LOGS.orders)));
});

test("the data that was moved away from a further broker is no problem of the first one", {
  skip: process.platform === "win32",
}, async () => {
  const folder = copyOfFolder();
  const further = join(folder, "broker-1001");
  fs.mkdirSync(join(further, "logs", LOGS.orders), { recursive: true });
  fs.writeFileSync(join(further, "logs", LOGS.orders, "unsure"), "");
  execSync(moveAwayCommand(further, "broken"));
  assert.equal(textOf(await troubleOf(folder)), "");
});

test("without a temporary folder, the doctor names the remedy", async (context) => {
  const folder = copyOfFolder();
  context.mock.method(os, "tmpdir", () => join(parent, "missing"));
  syncBuiltinESMExports();
  context.after(() => {
    context.mock.restoreAll();
    syncBuiltinESMExports();
  });
  await assert.rejects(troubleOf(folder), { reason: "INVALID_SETTING", message: /missing.*; set TMPDIR/ });
});

test("a further broker is asked with the profile of its machine's first broker, and with no other", async () => {
  const folder = copyOfFolder();
  const further = configOf(folder);
  const first = { ...further, listen: "127.0.0.1:1" };
  const answerWith = async (address: string): Promise<string> => {
    const profile = `${folder}.yaml`;
    fs.writeFileSync(profile, JSON.stringify({ brokers: [address], token: "secret", allowPlaintext: true }), {
      mode: 0o600,
    });
    return textOf((await askCluster(further, { profile, timeout: "60s" }, first)).findings);
  };
  await withBroker(folder, async () => {
    for (const { listen } of [first, further])
      assert.doesNotMatch(await answerWith(listen), /does not report|not asked/);
    const refused = await answerWith("127.0.0.1:2");
    assert.match(refused, /not asked: .*its credential is not sent.*add the address/);
    assert.doesNotMatch(refused, /Clients cannot use this broker/);
  });
});

test("a folder that all users may write is reported, except on Windows, where every folder has that mode", async (context) => {
  const folder = copyOfFolder();
  fs.chmodSync(folder, 0o777);
  const text = async (): Promise<string> => textOf((await checkFolder(configOf(folder, {}), false)).findings);
  assert.match(await text(), /all users of this machine may write/);
  pretendPlatform(context, "win32");
  assert.doesNotMatch(await text(), /all users/);
});

test("a damaged record before the checkpoint is found only by a deep check", async () => {
  const folder = copyOfFolder();
  damage(segmentOf(folder, LOGS.orders), "second");
  assert.deepEqual(await troubleOf(folder), []);
  assert.match(
    textOf(await troubleOf(folder, {}, true)),
    /^problem logs: orders\/0 is damaged.* \$ quire topic trim orders --partition 0 --before 3$/,
  );
});

test("the folder of another broker is a problem", async () => {
  assert.match(
    textOf(await troubleOf(copyOfFolder(), { "node-id": 2 })),
    /^problem folder: .* belongs to broker 1, and this is broker 2/,
  );
});

test("a port that another program has is a problem", async (context) => {
  const [port] = await freePorts(1);
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(port, "127.0.0.1", resolve));
  context.after(() => void server.close());
  assert.match(
    textOf(await troubleOf(copyOfFolder(), { listen: `127.0.0.1:${port}` })),
    /^problem network: cannot listen at .*EADDRINUSE/,
  );
});

test("a broker with TLS answers a certificate of its authority, and the doctor says why another one fails", async (context) => {
  const [ours, theirs] = await Promise.all(
    ["ours", "theirs"].map((name) => makeCertificates(join(parent, name), { brokers: [1, 2] })),
  );
  const tlsOf = (certificates: typeof ours, nodeId: number) => {
    const { certFile, keyFile } = certificates?.broker(nodeId) ?? {};
    return {
      "node-id": nodeId,
      "tls-cert-file": certFile,
      "tls-key-file": keyFile,
      "tls-ca-file": certificates?.caFile,
    };
  };
  const broker = await startBroker(configOf(copyOfFolder(), tlsOf(ours, 1)));
  context.after(() => broker.stop());
  const joining = { join: broker.peerAddress, listen: "127.0.0.1:0", "peer-listen": "127.0.0.1:0" };
  const networkOf = async (flags: object): Promise<string> =>
    textOf((await troubleOf(join(parent, "new"), { ...joining, ...flags })).filter(({ check }) => check === "network"));

  assert.equal(await networkOf(tlsOf(ours, 2)), "");
  assert.match(await networkOf(tlsOf(theirs, 2)), /^problem network: .* TLS fails: .*no authority in tls.caFile/);
  assert.match(await networkOf({ "node-id": 2 }), /^problem network: .* accepts connections, but does not answer/);
});

test("the command that moves data away keeps a data folder that is a link to a disk", () => {
  const disk = copyOfFolder();
  const folder = `${disk}-link`;
  fs.symlinkSync(disk, folder);

  execSync(moveAwayCommand(folder, "broken"));

  assert.deepEqual([fs.readlinkSync(folder), fs.readdirSync(disk)], [disk, []]);
  assert.ok(fs.existsSync(`${folder}.broken/identity`));
});

test("the doctor does not propose a stopped broker of its own machine as lost, unless its data is gone, nor one that accepts connections", async () => {
  const folder = copyOfFolder();
  const anyPorts = { listen: "127.0.0.1:0", "peer-listen": "127.0.0.1:0" };
  const startJoining = (own: string, nodeId: number) =>
    startBroker(configOf(own, { ...anyPorts, "node-id": nodeId, join: configOf(folder).peerListen }));
  let addressOf2 = "";
  await withBroker(folder, async (quire) => {
    const others = await Promise.all([startJoining(join(folder, "broker-1001"), 1001), startJoining(`${folder}-2`, 2)]);
    addressOf2 = others[1].peerAddress;
    try {
      await until(async () => (await quire.cluster()).brokers.length === 3);
      await quire.topic("wide").create({ partitions: 1, replicas: 3, writeQuorum: 3 });
      await quire.topic("wide").send("first");
    } finally {
      await Promise.all(others.map((broker) => broker.stop()));
    }
  });
  const proposal = async (): Promise<string> =>
    textOf(await troubleOf(folder, { processes: 2, listen: anyPorts.listen }));
  assert.match(await proposal(), /recover --lost 2$/);

  // Something accepts connections at the address of broker 2, like a broker whose certificate has expired.
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve) => server.listen(portOf(addressOf2), "127.0.0.1", resolve));
  assert.doesNotMatch(await proposal().finally(() => server.close()), /recover/);

  fs.rmSync(join(folder, "broker-1001"), { recursive: true });
  assert.match(await proposal(), /recover --lost 2,1001$/);
});

test("a broker that this machine does not reach is behind a broken link if others reach it, and needs no recovery", async () => {
  const folder = copyOfFolder();
  const config = configOf(folder);
  const [port] = await freePorts(1);
  const adviceIf = async (alive: boolean): Promise<string> => {
    const brokers = [{ nodeId: 2, incarnation: "other", peerAddress: `127.0.0.1:${port}`, alive }];
    const { findings } = await examine({
      config,
      machine: machineBrokers(config),
      isDeep: false,
      doctorCommand: (words) => `quire doctor ${words}`,
      askCluster: async () => ({ findings: [], brokers, leaderless: [{ spare: 0 }] }),
    });
    return textOf(findings.filter(({ check, severity }) => severity === "problem" && check !== "disk"));
  };
  await withBroker(folder, async () => {
    assert.match(await adviceIf(false), /quire doctor recover --lost 2/);
    const advice = await adviceIf(true);
    assert.match(advice, /broker 2 at \S+ runs, but the link to it is broken/);
    assert.doesNotMatch(advice, /recover/);
  });
});
