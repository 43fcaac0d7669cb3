import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { parse } from "yaml";
import { namesIn } from "../../../src/cli/certs/files.ts";
import { resolve } from "../../../src/node/settings.ts";
import { readSettingsFile } from "../../../src/server/config/read-file.ts";
import type { Config } from "../../../src/server/config/settings.ts";
import { nodeIdsIn } from "../../../src/wire/tls/certificate-names.ts";
import { Workspace } from "../certs/workspace.ts";

const configIn = (path: string): Config => resolve({ file: readSettingsFile(path) }).config;
const configOf = (space: Workspace, nodeId: number): Config =>
  configIn(join(space.root, `broker-${nodeId}`, "quire.yaml"));

test("--rebuild-after turns rebuilds on for all brokers, also for one that is added later", async () => {
  using space = new Workspace();
  assert.match(await space.succeed("init", "a", "b", "c", "--rebuild-after", "0.5h"), /so add a fourth/);
  await space.succeed("broker", "add", "d");
  for (const nodeId of [1, 2, 3, 4]) assert.equal(configOf(space, nodeId).balance.rebuildAfterMs, 1_800_000);
});

test("without --rebuild-after, rebuilds are off, and the settings show how to turn them on", async () => {
  using space = new Workspace();
  assert.match(await space.succeed("init", "a", "b", "c"), /set balance\.rebuildAfterMs/);
  assert.equal(configOf(space, 1).balance.rebuildAfterMs, 0);
  const content = parse(space.read("broker-1/quire.yaml").replace(/^# (balance:| {2}rebuild)/gm, "$1"));
  const { config } = resolve({ file: { name: "quire.yaml", origin: "test", content } });
  assert.equal(config.balance.rebuildAfterMs, 1_800_000);
});

test("each machine gets a folder with its own key alone, and settings that require TLS and logins", async () => {
  using space = new Workspace();
  const output = await space.succeed("init", "one.example", "10.0.0.2", "fd00::3", "--admin", "true");
  const files = space.contents();
  const keys = Object.keys(files).filter((name) => files[name]?.includes("PRIVATE KEY"));
  assert.deepEqual(keys, [
    "authority/ca.key",
    "broker-1/broker.key",
    "broker-2/broker.key",
    "broker-3/broker.key",
    "user-true/user.key",
  ]);
  assert.equal(new Set(keys.map((name) => files[name])).size, keys.length);
  for (const secret of [...keys, "user-true/profile.yaml"]) assert.equal(space.modeOf(secret), 0o600, secret);
  for (const name of Object.keys(files)) assert.ok(output.includes(name), `the output names ${name}`);
  assert.match(output, /scp -r '.*my cluster\/broker-3' '\[fd00::3\]:quire-broker'/);

  const addresses = ["one.example:9701", "10.0.0.2:9701", "[fd00::3]:9701"];
  assert.deepEqual(parse(space.read("user-true/profile.yaml")).brokers, addresses);
  for (const [at, address] of addresses.entries()) {
    const { nodeId, advertise, peers, tls, auth, security, audit } = configOf(space, at + 1);
    assert.deepEqual([nodeId, advertise, peers[at]?.address], [at + 1, address, address.replace(":9701", ":9801")]);
    assert.deepEqual(
      [tls.mode, auth.mode, auth.administrators, security.required],
      ["require", "required", ["true"], true],
    );
    assert.equal(audit.file, "/var/log/quire/audit.log");
    for (const path of [tls.certFile, tls.keyFile, tls.caFile, tls.clientCaFile])
      assert.ok(path.replace("/etc/quire", `broker-${nodeId}`) in files, path);
  }
  const certificateOf = (nodeId: number): X509Certificate =>
    new X509Certificate(space.read(`broker-${nodeId}/broker.crt`));
  assert.ok(
    certificateOf(1).checkHost("one.example") &&
      certificateOf(2).checkIP("10.0.0.2") &&
      certificateOf(3).checkIP("fd00::3"),
  );
});

test("the files in deploy/ are those that quire init writes for the first broker", async () => {
  using space = new Workspace();
  await space.succeed("init", "broker-1.example", "broker-2.example", "broker-3.example");
  for (const name of ["quire.yaml", "quire.service"])
    assert.equal(space.read(`broker-1/${name}`), readFileSync(`deploy/${name}`, "utf8"));
});

const withoutSystemd =
  spawnSync("systemd-analyze", ["--version"]).status !== 0 && "this machine has no systemd-analyze";

test("systemd accepts the unit", { skip: withoutSystemd }, () => {
  const { status, stderr } = spawnSync("systemd-analyze", ["verify", "deploy/quire.service"], { encoding: "utf8" });
  // An unknown setting is only a warning. Warnings about other units of this machine do not count.
  assert.deepEqual([status, stderr.split("\n").filter((line) => line.includes("quire.service"))], [0, []]);
});

test("brokers on this machine get ports and folders of their own, and listen on loopback", async () => {
  using space = new Workspace();
  await space.succeed("init", "localhost", "localhost", "127.0.0.1", "--port-base", "19701");
  const configs = [1, 2, 3].map((nodeId) => configOf(space, nodeId));
  assert.deepEqual(
    configs.map(({ listen, peerListen, http }) => `${listen} ${peerListen} ${http.listen}`),
    [
      "localhost:19701 localhost:19801 localhost:19601",
      "localhost:19702 localhost:19802 localhost:19602",
      "127.0.0.1:19703 127.0.0.1:19803 127.0.0.1:19603",
    ],
  );
  assert.equal(new Set(configs.flatMap(({ dataFolder, audit }) => [dataFolder, audit.file])).size, 6);
});

test("wrong hosts and names are refused before anything is written, and nothing is overwritten", async () => {
  using space = new Workspace();
  const claims: readonly (readonly [string[], RegExp])[] = [
    [["a", "b"], /give 3 hosts, not 2/],
    [["a", "b", "A"], /a host is given twice/],
    [["a", "b", "localhost"], /other machines cannot reach localhost/],
    [["a", "b", "c:9701"], /is not a host/],
    [["a", "b", "0.0.0.0"], /nobody can connect to 0.0.0.0/],
    [["a", "b", "c", "--admin", "Ada Lovelace"], /is not the name of a user/],
    [["a", "b", "c", "--port-base", "80"], /--port-base 80 is not a port/],
  ];
  for (const [args, message] of claims) assert.match(await space.refusal("init", ...args), message);
  assert.ok(!existsSync(space.root));
  await space.succeed("init", "a", "b", "c");
  const before = space.contents();
  assert.match(await space.refusal("init", "d", "e", "f"), /is not empty, and nothing is overwritten/);
  assert.deepEqual(space.contents(), before);
});

test("an empty folder name means the working directory, also for the check that it is empty", () => {
  assert.deepEqual(namesIn(""), namesIn("."));
});

test("machines use all their cores, also one that is added later, but brokers on one machine do not", async () => {
  using space = new Workspace();
  await space.succeed("init", "a", "b", "c");
  await space.succeed("broker", "add", "d");
  for (const nodeId of [1, 4]) assert.ok(configOf(space, nodeId).hasAutoProcesses);
  using local = new Workspace();
  await local.succeed("init", "localhost", "localhost", "localhost");
  assert.ok(!configOf(local, 1).hasAutoProcesses);
});

test("a certificate covers its machine with processes: auto or on request, and a renewal keeps that", async () => {
  using space = new Workspace();
  await space.succeed("init", "a", "b", "c");
  await space.succeed("broker", "add", "d");
  await space.succeed("certs", "issue", "--broker", "5", "--host", "e");
  const covers = (nodeId: number): boolean => {
    const { subjectAltName } = new X509Certificate(space.read(`broker-${nodeId}/broker.crt`));
    return nodeIdsIn(subjectAltName).includes(nodeId + 1_000);
  };
  await space.succeed("certs", "renew");
  await space.succeed("certs", "renew", "--broker", "1", "--host", "z");
  assert.deepEqual([1, 4, 5].map(covers), [true, true, false]);
  await space.succeed("certs", "renew", "--broker", "5", "--machine");
  await space.succeed("certs", "renew", "--broker", "4", "--machine=false");
  assert.deepEqual([4, 5].map(covers), [false, true]);
});
