import assert from "node:assert/strict";
import { createPrivateKey, X509Certificate } from "node:crypto";
import fs from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { initAuthority } from "../../../src/cli/certs/authority.ts";
import { splitCertificates } from "../../../src/cli/certs/certificate.ts";
import { Workspace } from "./workspace.ts";

const DAY_MS = 86_400_000;
const expiryOf = (pem: string): number => Date.parse(new X509Certificate(pem).validTo);
const daysLeft = (pem: string): number => Math.round((expiryOf(pem) - Date.now()) / DAY_MS);
const keyMatches = (certificate: string, key: string): boolean =>
  new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key));

/**
 * Whether a machine with this `ca.crt` accepts the signature of `certificate`. OpenSSL judges, not the library that
 * made it.
 */
function trusts(authorities: string, certificate: string): boolean {
  const issued = new X509Certificate(certificate);
  return splitCertificates(authorities)
    .map((pem) => new X509Certificate(pem))
    .some((authority) => issued.checkIssued(authority) && issued.verify(authority.publicKey));
}

async function withCertificates(...init: readonly string[]): Promise<Workspace> {
  const space = new Workspace();
  await space.succeed("certs", "init", ...init);
  await space.succeed(
    "certs",
    "issue",
    "--broker",
    "1",
    "--host",
    "One.example",
    "--host",
    "10.0.0.1",
    "--host",
    "[fd00::1]",
  );
  await space.succeed("certs", "issue", "--user", "ada@example.org", "--days", "20");
  return space;
}
const USER = "user-ada@example.org";

test("a broker's certificate names its node and hosts, a user's only the user, and only the owner can read keys", async () => {
  using space = await withCertificates();
  const broker = new X509Certificate(space.read("broker-1/broker.crt"));
  assert.equal(
    broker.subjectAltName,
    "URI:urn:quire:broker:1, DNS:one.example, IP Address:10.0.0.1, IP Address:FD00:0:0:0:0:0:0:1",
  );
  const [serverAuth, clientAuth] = ["1.3.6.1.5.5.7.3.1", "1.3.6.1.5.5.7.3.2"];
  assert.deepEqual([broker.keyUsage, broker.ca], [[serverAuth, clientAuth], false]);
  const user = new X509Certificate(space.read(`${USER}/user.crt`));
  assert.deepEqual(
    [user.subject, user.subjectAltName, user.keyUsage, user.ca],
    ["CN=ada@example.org", undefined, [clientAuth], false],
  );
  for (const holder of ["broker-1/broker", `${USER}/user`]) {
    assert.ok(trusts(space.read("broker-1/ca.crt"), space.read(`${holder}.crt`)));
    assert.ok(keyMatches(space.read(`${holder}.crt`), space.read(`${holder}.key`)));
  }
  for (const key of ["authority/ca.key", "broker-1/broker.key", `${USER}/user.key`])
    assert.equal(space.modeOf(key), 0o600, key);
  assert.match(
    await space.succeed("certs", "list"),
    /^authority .* 10 years .*\nbroker 1 .* 365 d .*one.example, 10.0.0.1, fd00::1\nuser ada@example.org .* 20 d /m,
  );
});

test("a name with punctuation survives a renewal, and is quoted in a suggested command", async () => {
  using space = await withCertificates();
  const name = '#Zoë, "A+B"; x';
  await space.succeed("certs", "issue", "--user", name);
  const refusal = await space.refusal("certs", "issue", "--user", name);
  assert.ok(refusal.includes(`quire certs renew --user '${name}' `), refusal);
  await space.succeed("certs", "renew", "--user", name);
  assert.equal(new X509Certificate(space.read(`user-${name}/user.crt`)).toLegacyObject().subject.CN, name);
});

test("wrong arguments are refused with a remedy, and change no file", async () => {
  using space = await withCertificates();
  const before = space.contents();
  const claims: readonly (readonly [string[], RegExp])[] = [
    [["init"], /an authority is never overwritten/],
    [["issue", "--broker", "1", "--host", "a"], /broker-1 exists; .* use quire certs renew --broker 1/],
    [["issue"], /missing: --broker with --host, or --user/],
    [["issue", "--broker", "2"], /--broker needs --host/],
    [["issue", "--broker", "0", "--host", "a"], /--broker 0 is not a node id/],
    [["issue", "--broker", "2", "--host", "a:9701"], /"a:9701" is not a host; .* without a port/],
    [["issue", "--broker", "2", "--host", "0.0.0.0"], /nobody can connect to 0.0.0.0/],
    [["issue", "--broker", "2", "--user", "a"], /exclude each other/],
    [["issue", "--user", "../a"], /is not the name of a user/],
    [["issue", "--user", "oidc:a"], /is not the name of a user/],
    [["issue", "--user", "a", "--days", "0"], /--days 0 is outside 1 to/],
    [["renew", "--broker", "2", "--authority"], /has no certificate of broker 2; make one with quire certs issue/],
    [["renew", "--host", "a"], /--host needs --broker/],
    [["replace-authority", "switch"], /there is no new authority; first run quire certs replace-authority add/],
    [["replace-authority", "all"], /there is no step all/],
  ];
  for (const [args, message] of claims) assert.match(await space.refusal("certs", ...args), message);
  assert.deepEqual(space.contents(), before);

  fs.writeFileSync(join(space.root, "broker-1/broker.crt"), "damaged");
  assert.match(await space.refusal("certs", "list"), /cannot read .*broker.crt/);
  fs.rmSync(join(space.root, "authority/ca.key"));
  assert.match(await space.refusal("certs", "renew"), /ca.key does not exist; name the right folder/);
});

test("a renewal replaces only the certificates, each in one step, and needs no private key of a holder", async () => {
  using space = await withCertificates();
  const userKey = space.read(`${USER}/user.key`);
  fs.rmSync(join(space.root, USER, "user.key"));
  const before = space.contents();
  const reader = fs.openSync(join(space.root, "broker-1/broker.crt"), "r");
  const output = await space.succeed("certs", "renew", "--days", "400");
  assert.equal(
    fs.readFileSync(reader, "utf8"),
    before["broker-1/broker.crt"],
    "a reader of the old file sees all of it",
  );
  fs.closeSync(reader);
  assert.deepEqual(space.changedSince(before), ["broker-1/broker.crt", `${USER}/user.crt`]);
  const renewed = space.read("broker-1/broker.crt");
  assert.equal(daysLeft(renewed), 400);
  assert.match(
    output,
    new RegExp(
      `broker.crt +certificate of broker 1 at one.example, 10.0.0.1, fd00::1 +${new Date(expiryOf(renewed)).toISOString().slice(0, 10)}`,
    ),
  );
  assert.ok(
    keyMatches(renewed, space.read("broker-1/broker.key")) && keyMatches(space.read(`${USER}/user.crt`), userKey),
  );
});

test("a renewal can give one broker another key and other hosts", async () => {
  using space = await withCertificates();
  const before = space.contents();
  await space.succeed("certs", "renew", "--broker", "1", "--host", "two.example", "--new-key");
  assert.deepEqual(space.changedSince(before), ["broker-1/broker.crt", "broker-1/broker.key"]);
  assert.equal(
    new X509Certificate(space.read("broker-1/broker.crt")).subjectAltName,
    "URI:urn:quire:broker:1, DNS:two.example",
  );
  assert.ok(keyMatches(space.read("broker-1/broker.crt"), space.read("broker-1/broker.key")));
  assert.equal(space.modeOf("broker-1/broker.key"), 0o600);
});

test("no certificate outlives its authority, and after the authority is extended, old and new files work together", async () => {
  using space = await withCertificates("--days", "100");
  assert.match(await space.succeed("certs", "renew"), /No certificate outlives its authority/);
  const [oldAuthority, oldCertificate] = [space.read("broker-1/ca.crt"), space.read("broker-1/broker.crt")];
  assert.equal(expiryOf(oldCertificate), expiryOf(oldAuthority));

  assert.doesNotMatch(await space.succeed("certs", "renew", "--authority"), /outlives/);
  const [authority, certificate] = [space.read("broker-1/ca.crt"), space.read("broker-1/broker.crt")];
  assert.deepEqual([daysLeft(authority), daysLeft(certificate)], [3_650, 365]);
  assert.ok(trusts(oldAuthority, certificate) && trusts(authority, oldCertificate));
});

test("an expired authority issues nothing until it is extended", async () => {
  using space = new Workspace();
  await initAuthority(space.root, { startMs: Date.now() - 2 * DAY_MS, expiresMs: Date.now() - DAY_MS });
  assert.match(
    await space.refusal("certs", "issue", "--user", "ada"),
    /the authority expired at .*; renew it with quire certs renew --authority/,
  );
  assert.match(await space.succeed("certs", "list"), /^authority .* expired /m);
  await space.succeed("certs", "renew", "--authority");
  await space.succeed("certs", "issue", "--user", "ada");
});

test("while the authority is replaced, the files of each step work with those of the step before", async () => {
  using space = await withCertificates();
  const files = () => ({ authorities: space.read(`${USER}/ca.crt`), certificate: space.read("broker-1/broker.crt") });
  const first = files();
  const step = async (name: string): Promise<void> => {
    const before = files();
    await space.succeed("certs", "replace-authority", name);
    const after = files();
    assert.ok(trusts(before.authorities, after.certificate) && trusts(after.authorities, before.certificate), name);
  };
  await step("add");
  const added = space.contents();
  await step("add");
  assert.deepEqual(space.changedSince(added), []);
  assert.match(
    await space.refusal("certs", "replace-authority", "retire"),
    /the old authority still signs; first run .* switch/,
  );
  await step("switch");
  assert.match(await space.refusal("certs", "replace-authority", "add"), /not finished; first run .* retire/);
  fs.writeFileSync(join(space.root, "broker-1/broker.crt"), first.certificate);
  assert.match(
    await space.refusal("certs", "replace-authority", "retire"),
    /the certificate of broker 1 is still from the old authority/,
  );
  await step("switch");
  await step("retire");
  assert.ok(!trusts(files().authorities, first.certificate) && !trusts(first.authorities, files().certificate));
  assert.deepEqual(fs.readdirSync(join(space.root, "authority")).sort(), ["ca.crt", "ca.key"]);
});

test("the commands that are proposed as the next step name the given folder", async () => {
  using space = new Workspace();
  const check = (output: string, command: string): void =>
    assert.ok(output.includes(`quire certs ${command} --folder '${space.root}'`), output);
  check(await space.succeed("certs", "init", "--days", "5"), "issue --broker 1 --host broker-1.example");
  check(await space.succeed("certs", "issue", "--user", "ada"), "renew --authority");
  check(await space.refusal("certs", "issue", "--user", "ada"), "renew --user ada");
  check(await space.refusal("certs", "replace-authority", "switch"), "replace-authority add");
  check(await space.succeed("certs", "replace-authority", "add"), "replace-authority switch --new-key");
  check(await space.succeed("certs", "replace-authority", "switch"), "replace-authority retire");
});

test("devices get certificates only from an authority of their own, and never its ca.crt", async () => {
  using cluster = await withCertificates();
  assert.match(await cluster.refusal("certs", "issue", "--device", "admin"), /devices cannot share an authority/);
  using fleet = new Workspace();
  await fleet.succeed("certs", "init");
  assert.match(await fleet.succeed("certs", "issue", "--device", "S-17"), /device:FLEET:S-17/);
  assert.match(await fleet.refusal("certs", "issue", "--user", "ada"), /devices cannot share an authority/);
  assert.match(await fleet.succeed("certs", "list"), /device S-17/);
  const before = fleet.contents();
  await fleet.succeed("certs", "renew", "--device", "S-17", "--authority");
  assert.deepEqual(fleet.changedSince(before), ["authority/ca.crt", "device-S-17/device.crt"]);
  assert.ok(trusts(fleet.read("authority/ca.crt"), fleet.read("device-S-17/device.crt")));
});
