import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { limits, MIB } from "../../../src/base/limits.ts";
import { formatBytes, formatDuration } from "../../../src/base/text/exact-units.ts";
import { parseBytes, parseDuration } from "../../../src/base/text/parse-units.ts";
import { suggest } from "../../../src/base/text/suggest.ts";
import { checkEnvironment, resolve, settingNames, settings, show } from "../../../src/node/settings.ts";
import { readSettingsFile } from "../../../src/server/config/read-file.ts";
import { REMOVED_SETTINGS } from "../../../src/server/config/removed-settings.ts";
import { isServiceVariable, type Sources, settingValue } from "../../../src/server/config/resolve.ts";
import { coreSettings, flagOf, variableOf } from "../../../src/server/config/settings.ts";
import * as fc from "../../support/fast-check.ts";

const file = (content: unknown): Sources => ({ file: { name: "quire.yaml", content } });
const refusal = (sources: Sources): string => {
  try {
    resolve(sources);
  } catch (thrown) {
    assert.ok(thrown instanceof QuireError);
    assert.equal(thrown.reason, "INVALID_SETTING");
    return thrown.message;
  }
  return "accepted";
};

test("a removed setting is refused in a file, a variable and a flag, whatever its value", () => {
  const removed = /^[^\n]* was removed in 0\.6\.0; [^\n]* delete it$/;
  assert.match(refusal(file({ auth: { strictRules: false } })), removed);
  for (const name of REMOVED_SETTINGS) {
    assert.match(refusal(file({ [name]: true })), removed);
    assert.match(refusal({ environment: { [variableOf(name)]: "true" } }), removed);
    assert.match(refusal({ flags: { [flagOf(name)]: "true" } }), removed);
  }
});

test("without any source, every setting has its default, and the defaults do not contradict each other", () => {
  const { config, origins } = resolve({});
  assert.equal(config.listen, "127.0.0.1:9701");
  assert.equal(config.produce.batchBytesMax, limits.batchBytes);
  assert.equal(config.timing.electionTimeoutMs, 1000);
  for (const [name, setting] of Object.entries(settings)) {
    assert.deepEqual(settingValue(config, name), setting.default, name);
    assert.equal(origins[name], "default", name);
  }
});

test("every setting parses its own formatted value", () => {
  const { config } = resolve({});
  for (const [name, setting] of Object.entries(settings))
    assert.deepEqual(setting.parse(show(config, name)), { value: setting.default }, name);
});

test("a node id is shown as it is typed, and other numbers with separators", () => {
  assert.equal(coreSettings.nodeId.show(1_004), "1004");
  assert.equal(coreSettings["streams.perBrokerMax"].show(1_004), "1,004");
});

test("flags override the environment, the environment overrides the file, and the source of each value is recorded", () => {
  const content = { nodeId: 1, rack: "file", dataFolder: "file" };
  const { config, origins } = resolve({
    ...file(content),
    environment: { QUIRE_NODE_ID: "2", QUIRE_RACK: "environment" },
    flags: { "node-id": "3" },
  });
  assert.deepEqual([config.nodeId, config.rack, config.dataFolder], [3, "environment", "file"]);
  assert.deepEqual(
    [origins.nodeId, origins.rack, origins.dataFolder],
    ["flag --node-id", "environment QUIRE_RACK", "file quire.yaml"],
  );
  assert.equal(origins.listen, "default");
});

test("a section in the file may be nested or dotted", () => {
  assert.equal(resolve(file({ produce: { recordBytesMax: "64KiB" } })).config.produce.recordBytesMax, 65_536);
  assert.equal(resolve(file({ "produce.recordBytesMax": "64KiB" })).config.produce.recordBytesMax, 65_536);
});

test("a section may be empty, but a setting may not", () => {
  assert.equal(refusal(file({ http: null })), "accepted");
  assert.match(refusal(file({ http: { readOnly: null } })), /http.readOnly is null/);
});

test("every setting can come from the file, the environment and a flag", () => {
  for (const name of settingNames) {
    // To require TLS explicitly needs a certificate.
    const raw = name === "tls.mode" ? "allow" : show(resolve({}).config, name);
    const given = resolve({
      ...file({ [name]: raw }),
      environment: { [variableOf(name)]: raw },
      flags: { [flagOf(name)]: raw },
    });
    assert.equal(given.origins[name], `flag --${flagOf(name)}`);
  }
  assert.equal(variableOf("produce.batchBytesMax"), "QUIRE_PRODUCE_BATCH_BYTES_MAX");
});

test("a misspelt setting is refused in each source, and the error suggests the right name", () => {
  assert.match(refusal(file({ nodeid: 1 })), /file quire.yaml: setting nodeid is not a setting; did you mean nodeId\?/);
  assert.match(refusal(file({ produce: { batchByteMax: 1 } })), /did you mean produce.batchBytesMax\?/);
  assert.match(refusal(file({ batchBytesMax: 1 })), /did you mean produce.batchBytesMax\?/);
  assert.match(
    refusal({ environment: { QUIRE_DATAFOLDER: "x" } }),
    /environment variable QUIRE_DATAFOLDER .* did you mean QUIRE_DATA_FOLDER\?/,
  );
  assert.match(refusal({ flags: { lisen: "x" } }), /flag --lisen .* did you mean --listen\?/);
  assert.match(refusal({ environment: { QUIRE_ZZZZZZZZZZ: "x" } }), /`quire config` lists them all/);
  assert.throws(() => checkEnvironment({ QUIRE_BROKER: "localhost:9701" }), /did you mean QUIRE_BROKERS\?/);
  assert.doesNotThrow(() => checkEnvironment({ QUIRE_BROKERS: "x", QUIRE_CONFIG: "y", HOME: "/" }));
});

test("variables that Kubernetes sets for Services are ignored, and no setting has such a name", () => {
  const services: Record<string, string> = {};
  for (const [service, protocol] of [
    ["QUIRE", "TCP"],
    ["QUIRE_BROKER", "UDP"],
    ["QUIRE_HEADLESS", "SCTP"],
  ] as const) {
    const [url, port] = [`${protocol.toLowerCase()}://10.0.0.7:9701`, `${service}_PORT_9701_${protocol}`];
    Object.assign(services, {
      [`${service}_SERVICE_HOST`]: "10.0.0.7",
      [`${service}_SERVICE_PORT`]: "9701",
      [`${service}_SERVICE_PORT_GRPC_PEERS`]: "9801",
    });
    Object.assign(services, {
      [`${service}_PORT`]: url,
      [port]: url,
      [`${port}_PROTO`]: protocol,
      [`${port}_PORT`]: "9701",
      [`${port}_ADDR`]: "10.0.0.7",
    });
  }
  assert.deepEqual(resolve({ environment: services }), resolve({}));
  for (const name of settingNames)
    assert.equal(isServiceVariable(variableOf(name), "tcp://10.0.0.7:9701"), false, name);
  for (const mistake of ["QUIRE_PORT", "QUIRE_SERVICE", "QUIRE_PORT_TCP", "QUIRE_DATA_FOLDR"])
    assert.match(refusal({ environment: { [mistake]: "9701" } }), new RegExp(`${mistake} is not a setting`));
});

test("one error lists all problems, each in its own line", () => {
  assert.equal(
    refusal({ environment: { QUIRE_NODE_ID: "0", QUIRE_LISTEN: "here" }, flags: { rak: "a" } }).split("\n").length,
    3,
  );
});

const badValues: readonly (readonly [string, unknown, RegExp])[] = [
  ["nodeId", 0, /nodeId is 0 .* outside 1 to 65,535/],
  ["nodeId", 65_536, /outside/],
  ["nodeId", 1.5, /not a whole number/],
  ["nodeId", "one", /not a whole number/],
  ["nodeId", null, /not a whole number/],
  ["nodeId", { a: 1 }, /not a whole number/],
  ["listen", "9701", /not host:port/],
  ["listen", "a:b:1", /not host:port/],
  ["listen", "host:70000", /port outside 0 to 65535/],
  ["listen", 9701, /not host:port/],
  ["listen", "", /not host:port/],
  ["advertise", "host:0", /port outside 1/],
  ["peers", "host:9801", /"host:9801", which is not id@host:port/],
  ["peers", "1@a:1,1@b:1", /has id 1 twice/],
  ["peers", "1@a:1,2@a:1", /has a:1 twice/],
  ["peers", [1], /not a list/],
  ["peers", "0@a:1", /an id from 1/],
  ["join", "nowhere", /which is not host:port/],
  ["log.level", "verbose", /not one of debug, info, warn, error/],
  ["produce.batchBytesMax", "3MiB", /outside 2 KiB to 2 MiB/],
  ["produce.batchBytesMax", "lots", /not a size such as 64MiB/],
  ["topics.retentionMs", "1 week", /not a duration/],
  ["topics.retentionMs", -1, /outside/],
  ["topics.retentionMs", "500ms", /outside 0, or 1 s to /],
  ["dataFolder", "", /which is empty/],
  ["rack", "r".repeat(256), /longer than 255/],
  ["rack", ["a"], /not text/],
];
for (const [name, value, why] of badValues) {
  test(`${name} = ${JSON.stringify(value)?.slice(0, 30)} is refused with the value and the limit`, () =>
    assert.match(refusal(file({ [name]: value })), why));
}

const contradictory: readonly (readonly [object, RegExp])[] = [
  [
    { timing: { heartbeatMs: 500 } },
    /three heartbeats \(timing.heartbeatMs, 500 ms\) do not fit into timing.electionTimeoutMs, 1 s; set .* to 1,500 ms or more/,
  ],
  [{ timing: { electionTimeoutMs: 1010 } }, /must be a multiple of 50 ms/],
  [{ timing: { suspicionMs: "2s" } }, /timing.suspicionMs, 2 s, is above/],
  [
    { produce: { batchBytesMax: "512KiB" } },
    /1 MiB, does not fit into a batch of produce.batchBytesMax, 512 KiB; set the first to 511 KiB or less/,
  ],
  [{ listen: "127.0.0.1:9801" }, /both port 9801/],
  [{ listen: "0.0.0.0:9701" }, /no client can dial; set advertise/],
  [{ peerListen: "[::]:9801" }, /no broker can dial; set peerAdvertise/],
  [{ peers: "1@a:1,2@b:1" }, /nodeId is not set, and each broker of a cluster needs its own/],
  [{ nodeId: 4, peers: "1@a:1,2@b:1" }, /nodeId 4 is not among peers \(1, 2\)/],
];
for (const [content, why] of contradictory)
  test(`${JSON.stringify(content)} is refused as a contradiction`, () => assert.match(refusal(file(content)), why));

test("a founder that listens on all interfaces needs no peerAdvertise, because `peers` contains its address", () => {
  const content = { nodeId: 1, peers: ["1@a:9801", "2@b:9801"], peerListen: "0.0.0.0:9801" };
  assert.deepEqual(resolve(file(content)).config.peers, [
    { nodeId: 1, address: "a:9801" },
    { nodeId: 2, address: "b:9801" },
  ]);
});

test("formatted sizes and durations parse to the same value", async () => {
  await fc.assert(
    fc.property(fc.nat({ max: 2 ** 31 - 1 }), (value) => {
      assert.equal(parseBytes(formatBytes(value)), value);
      assert.equal(parseDuration(formatDuration(value)), value);
    }),
  );
  assert.equal(parseBytes("1.5 MiB"), 1.5 * MIB);
  assert.equal(parseBytes("64MB"), 64_000_000);
  assert.equal(parseDuration("7d"), 604_800_000);
  for (const text of ["", "-1", "1 parsec", "MiB", "1e3"]) assert.equal(parseBytes(text), undefined, text);
});

test("any content of the file and the environment gives a configuration or INVALID_SETTING", async () => {
  const content = fc.dictionary(fc.oneof(fc.constantFrom<string>(...settingNames), fc.string()), fc.jsonValue());
  await fc.assert(
    fc.property(
      content,
      fc.dictionary(fc.constantFrom(...settingNames.map(variableOf)), fc.string()),
      (given, environment) => {
        refusal({ ...file(given), environment });
      },
    ),
    { numRuns: 300 },
  );
});

test("nothing is suggested for a name that resembles no setting", () =>
  assert.equal(suggest("qqqqqqqq", settingNames), undefined));

test("a settings file is YAML or JSON, and an unreadable one is refused with one line", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-config-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, "quire.yaml");
  writeFileSync(path, "nodeId: 2\nproduce:\n  recordBytesMax: 64KiB\n");
  assert.equal(resolve({ file: readSettingsFile(path) }).config.produce.recordBytesMax, 65_536);
  writeFileSync(path, '{"nodeId": 2}');
  assert.equal(resolve({ file: readSettingsFile(path) }).config.nodeId, 2);
  writeFileSync(path, "# nodeId: 2\n");
  assert.equal(resolve({ file: readSettingsFile(path) }).config.nodeId, 1);
  writeFileSync(path, "just text");
  assert.match(refusal({ file: readSettingsFile(path) }), /is not a list of settings/);
  writeFileSync(path, "a: [1\nb: }");
  assert.throws(() => readSettingsFile(path), /^QuireError: cannot read settings from [^\n]+$/);
  assert.throws(() => readSettingsFile(join(folder, "missing")), /ENOENT/);
  for (const empty of ["", "\n", "\uFEFF", "---\n"]) {
    writeFileSync(path, empty);
    assert.throws(() => readSettingsFile(path), /it is empty; write {} to use the defaults/);
  }
});

test("a settings file is UTF-8 or marked UTF-16, with any line ends", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-config-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, "quire.yaml");
  const text = "# Köln\nrack: Köln\nproduce:\n\u00A0 recordBytesMax: 64KiB\n";
  for (const end of ["\n", "\r\n", "\r"]) {
    const marked = `\uFEFF${text.replaceAll("\n", end)}`;
    const utf16 = Buffer.from(marked, "utf16le");
    for (const bytes of [marked.slice(1), marked, utf16, Buffer.from(utf16).swap16()]) {
      writeFileSync(path, bytes);
      const { config } = resolve({ file: readSettingsFile(path) });
      assert.deepEqual([config.rack, config.produce.recordBytesMax], ["Köln", 65_536]);
    }
  }
  for (const bytes of [Buffer.from(text, "latin1"), Buffer.from("rack: a\n", "utf16le")]) {
    writeFileSync(path, bytes);
    assert.throws(() => readSettingsFile(path), /line 1 is not text in UTF-8; save the file as UTF-8/);
  }
});

test("a long number in a settings file keeps its digits", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-config-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, "quire.yaml");
  writeFileSync(
    path,
    "nodeId: 7\njwt:\n  issuer: https://login.example\n  audience: 243857395837493857\n  clientId: 1234567890.1234567890\n",
  );
  const { config } = resolve({ file: readSettingsFile(path) });
  assert.deepEqual([config.nodeId, config.jwt.audience], [7, "243857395837493857"]);
  assert.equal(config.jwt.clientId, "1234567890.1234567890");
});

test("the example in deploy/ is valid on each of its three machines", () => {
  const example = readSettingsFile("deploy/quire.yaml");
  for (const nodeId of [1, 2, 3]) {
    const { config } = resolve({
      file: example,
      flags: { "node-id": String(nodeId), advertise: `broker-${nodeId}.example:9701` },
    });
    assert.equal(config.peers.length, 3);
    assert.ok(config.peers.some((founder) => founder.nodeId === nodeId));
  }
});

test("a decimal comma is refused in flags, variables and files", () => {
  for (const text of ["1,5GiB", "1,50GiB", "0,500GiB", "1,5000GiB"]) assert.equal(parseBytes(text), undefined, text);
  assert.equal(parseDuration("1,5h"), undefined);
  assert.deepEqual(["1,048,576", "1_048_576", "1,024.0 KiB"].map(parseBytes), [MIB, MIB, MIB]);
  for (const sources of [
    { flags: { "cache-bytes-max": "0,5GiB" } },
    { environment: { QUIRE_TOPICS_RETENTION_MS: "1,5d" } },
    file({ "cache.bytesMax": "1,2 GiB" }),
  ]) {
    assert.match(refusal(sources), /which has a comma that does not separate thousands; write a fraction/);
  }
  assert.match(refusal({ flags: { "balance-disk-percent-max": "8,5" } }), /which is not a whole number/);
  assert.equal(resolve({ flags: { "streams-per-broker-max": "1,000" } }).config.streams.perBrokerMax, 1_000);
});

test("a capital M is refused, because it may mean months", () => {
  assert.match(
    refusal(file({ "topics.retentionMs": "6M" })),
    /which is ambiguous; write 6min for minutes, or 180d for months$/,
  );
  assert.deepEqual(["6M", "6 M", "6m", "6MIN", "6MS", "6constructor"].map(parseDuration), [
    undefined,
    undefined,
    360_000,
    360_000,
    6,
    undefined,
  ]);
});

test("a point between thousands is not silently read as a fraction", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-config-"));
  t.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "quire.yaml"), "streams:\n  perBrokerMax: 100.000\n");
  assert.match(
    refusal({ file: readSettingsFile(join(folder, "quire.yaml")) }),
    /is "100.000" .* is ambiguous; .* without a point: 100000$/,
  );
  assert.match(refusal(file({ "topics.retentionBytes": "500.000" })), /which is ambiguous/);
  assert.deepEqual(["500.000", "500.000 B", "1.500KiB"].map(parseBytes), [undefined, undefined, 1_536]);
});
