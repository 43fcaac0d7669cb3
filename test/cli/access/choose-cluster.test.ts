import assert from "node:assert/strict";
import { chmodSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type ClusterFlags, chooseCluster, clusterOptions } from "../../../src/cli/access/choose-cluster.ts";
import { changeProfile, isExposed, type Profile, readProfile } from "../../../src/cli/access/profile.ts";
import { checkEnvironment } from "../../../src/node/settings.ts";
import { temporaryFolder } from "../../support/direct-files.ts";

const settings = { brokers: ["a:1", "b:1"], caFile: "/ca.crt", user: "ann", token: "stored" };
const profile: Profile = { name: "default", path: "/default.yaml", isChosen: false, settings };

/** Returns the options for `connect`, without those that are undefined. */
function chosen(flags: ClusterFlags, environment: NodeJS.ProcessEnv = {}, from = profile): unknown {
  checkEnvironment(environment);
  return JSON.parse(JSON.stringify(clusterOptions(chooseCluster(flags, environment, from))));
}

test("the credential of a profile goes only to its own brokers", () => {
  assert.deepEqual(chosen({ brokers: "b:1" }), { brokers: ["b:1"], tls: { caFile: "/ca.crt" }, token: "stored" });
  assert.deepEqual(chosen({ brokers: "a:1,c:1" }), { brokers: ["a:1", "c:1"], tls: false });
  assert.deepEqual(chosen({}, { QUIRE_BROKERS: "c:1" }), { brokers: ["c:1"], tls: false });
  assert.deepEqual(chosen({ brokers: "c:1" }, {}, { ...profile, settings: { token: "stored" } }), {
    brokers: ["c:1"],
    tls: false,
  });
  assert.throws(
    () => chosen({ brokers: "a:1,c:1" }, {}, { ...profile, isChosen: true }),
    /its credential is not sent to c:1/,
  );
});

test("an empty list of brokers is refused by its name, and never selects the cluster of the profile", () => {
  assert.throws(() => chosen({}, { QUIRE_BROKERS: "" }), /QUIRE_BROKERS is empty/);
  assert.throws(() => chosen({ brokers: "" }, { QUIRE_BROKERS: "c:1" }), /--brokers is empty/);
  assert.deepEqual(chosen({ brokers: "c:1" }, { QUIRE_BROKERS: "" }), { brokers: ["c:1"], tls: false });
});

test("flags override variables, and another identity replaces the stored token", () => {
  const { brokers } = settings;
  const environment = {
    QUIRE_CA_FILE: "/variable.crt",
    QUIRE_SERVER_NAME: "quire",
    QUIRE_PASSWORD: "typed",
    QUIRE_TOKEN: "",
    QUIRE_CLIENT_ID: "cron",
  };
  const tls = { caFile: "/flag.crt", serverName: "quire" };
  assert.deepEqual(chosen({ "ca-file": "/flag.crt" }, environment), {
    brokers,
    tls,
    user: "ann",
    password: "typed",
    clientId: "cron",
  });
  assert.deepEqual(chosen({}, { QUIRE_CERT_FILE: "/c", QUIRE_KEY_FILE: "/k" }), {
    brokers,
    tls: { caFile: "/ca.crt", certFile: "/c", keyFile: "/k" },
  });
  assert.deepEqual(chosen({}, { QUIRE_JWT: "j", QUIRE_TLS: "false", QUIRE_ALLOW_PLAINTEXT: "true" }), {
    brokers,
    tls: false,
    jwt: "j",
    allowPlaintext: true,
  });
  assert.throws(() => chosen({}, { QUIRE_USER: "bob" }), /QUIRE_USER is set without QUIRE_PASSWORD/);
  assert.throws(() => chosen({}, { QUIRE_JWT: "j", QUIRE_TOKEN: "t" }), /only one of/);
  assert.throws(() => chosen({}, { QUIRE_TLS: "on" }), /use true or false/);
  assert.throws(
    () => chosen({}, {}, { ...profile, isChosen: true, settings: undefined }),
    /there is no profile default/,
  );
});

test("a change keeps the comments and relative paths of a profile, and makes it private", async (context) => {
  const folder = await temporaryFolder(context);
  const path = join(folder, "own.yaml");
  writeFileSync(path, "# staging\nbrokers: a:1, b:1\ncaFile: ca.crt\ntoken: old\n", { mode: 0o644 });
  const read = await readProfile(undefined, { QUIRE_PROFILE: path });
  assert.deepEqual(read.settings, { brokers: ["a:1", "b:1"], caFile: join(folder, "ca.crt"), token: "old" });
  await changeProfile(read, { ...read.settings, token: "new" });
  assert.equal(readFileSync(path, "utf8"), "# staging\nbrokers: a:1, b:1\ncaFile: ca.crt\ntoken: new\n");
  assert.equal(statSync(path).mode & 0o777, 0o600);
  assert.equal(isExposed(read), false);
  chmodSync(path, 0o640);
  assert.equal(isExposed(read), true);
});

test("a damaged profile is refused without showing its token", async (context) => {
  const path = join(await temporaryFolder(context), "damaged.yaml");
  const claims = {
    'token: "hunter2': /not valid YAML in line 1$/,
    "token: [hunter2]": /needs a text for token$/,
    "cafile: x": /did you mean caFile/,
    hunter2: /must consist of lines/,
  };
  for (const [text, message] of Object.entries(claims)) {
    writeFileSync(path, text);
    await assert.rejects(
      readProfile(path, {}),
      (error: Error) => message.test(error.message) && !error.message.includes("hunter2"),
      text,
    );
  }
});

test("a profile serves its brokers in any notation, and a URL can turn TLS on", () => {
  const usual = { ...profile, settings: { brokers: ["a:9701", "b"], token: "stored" } };
  assert.deepEqual(chosen({}, { QUIRE_BROKERS: "a; grpc://b:9701," }, usual), {
    brokers: ["a", "grpc://b:9701"],
    tls: false,
    token: "stored",
  });
  assert.deepEqual(chosen({ brokers: "https://a" }, {}, usual), { brokers: ["https://a"], tls: {} });
});
