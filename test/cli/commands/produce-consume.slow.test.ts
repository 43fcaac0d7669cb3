import assert from "node:assert/strict";
import { type ChildProcess, execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { open, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { connect, text } from "../../../src/client/index.ts";
import { startFakeCluster } from "../../support/fake-broker.ts";
import type { FakeCluster } from "../../support/fake-cluster.ts";
import { ReusedQuire, type ReusedQuireOptions } from "../../support/reused-quire.ts";
import { type QuireResult, type RunQuireOptions, runQuire } from "../../support/run-quire.ts";
import { until, WAIT_MS_MAX } from "../../support/until.ts";

const reused = new ReusedQuire();
let cluster: FakeCluster;
let stop: () => Promise<void>;
const folder = mkdtempSync(join(tmpdir(), "quire-cli-"));
before(async () => {
  ({ cluster, stop } = await startFakeCluster(1));
});
after(async () => {
  await reused.close();
  await stop();
  rmSync(folder, { recursive: true, force: true });
});

const quire = (args: readonly string[], options: ReusedQuireOptions = {}): Promise<QuireResult> =>
  reused.run([...args, "--brokers", cluster.addresses.join(",")], options);
const inOwnProcess = (args: readonly string[], options: RunQuireOptions = {}): Promise<QuireResult> =>
  runQuire([...args, "--brokers", cluster.addresses.join(",")], options);
const json = (text: string): unknown => JSON.parse(text);

/** Creates a topic of one partition with these records. */
async function seed(topic: string, values: readonly string[]): Promise<void> {
  cluster.createTopic(topic, 1);
  const client = await connect({ brokers: cluster.addresses });
  await client.topic(topic, { serializer: text }).sendAll(values);
  await client.close();
}

test("consume prints the keys and values that produce has sent", async () => {
  cluster.createTopic("lines", 1);
  const produced = await inOwnProcess(["produce", "lines", "--key-separator", ":"], {
    input: "k1:one\nk2:\nk1:zwei:ö\n",
  });
  assert.deepEqual([produced.code, produced.stdout], [0, ""], produced.stderr);
  assert.match(produced.stderr, /^3 records acknowledged in /);
  assert.deepEqual(
    cluster.records("lines").map(({ key, value }) => [key, value]),
    [
      ["k1", "one"],
      ["k2", ""],
      ["k1", "zwei:ö"],
    ],
  );
  const consumed = await quire(["consume", "lines", "--count", "3", "--key-separator", ":"]);
  assert.deepEqual([consumed.code, consumed.stdout, consumed.stderr], [0, "k1:one\nk2:\nk1:zwei:ö\n", ""]);
  const from = await quire(["consume", "lines", "--from", "1", "--to-end", "--json"]);
  const records = from.stdout.trim().split("\n").map(json) as { offset: number; key: string; value: string }[];
  assert.deepEqual(
    records.map(({ offset, key, value }) => [offset, key, value]),
    [
      [1, "k2", ""],
      [2, "k1", "zwei:ö"],
    ],
  );
});

test("produce sends all lines of a file, and reports their number as JSON", async () => {
  cluster.createTopic("file", 3);
  const path = join(folder, "orders.jsonl");
  writeFileSync(
    path,
    Array.from({ length: 500 }, (_, id) => `${JSON.stringify({ id, customer: `c${id % 7}` })}\n`).join(""),
  );
  const { code, stdout, stderr } = await quire([
    "produce",
    "file",
    "--file",
    path,
    "--key-field",
    "customer",
    "--json",
  ]);
  assert.equal(code, 0, stderr);
  assert.deepEqual(
    { ...(json(stdout) as object), bytes: 0, elapsedMs: 0 },
    { acknowledged: 500, failed: 0, bytes: 0, elapsedMs: 0 },
  );
  assert.equal(
    [0, 1, 2].reduce((sum, partition) => sum + cluster.records("file", partition).length, 0),
    500,
  );
});

test("produce --file - reads standard input", async () => {
  cluster.createTopic("dash", 1);
  const { code, stderr } = await quire(["produce", "dash", "--file", "-"], { input: "one\n" });
  assert.deepEqual([code, cluster.values("dash")], [0, ["one"]], stderr);
});

test("produce reports the number of each failed line, sends the others, and ends with exit code 1", async () => {
  cluster.createTopic("some", 1);
  const { code, stderr } = await quire(["produce", "some", "--key-field", "id"], {
    input: '{"id":1}\nnot json\n{"id":2}\n',
  });
  assert.equal(code, 1);
  assert.match(stderr, /^quire: line 2: is not JSON, which --key-field needs$/m);
  assert.match(stderr, /^2 records acknowledged .*, 1 failed$/m);
  assert.equal(cluster.records("some").length, 2);
});

test("produce stops early if the topic does not exist", async () => {
  const { code, stderr } = await quire(["produce", "nowhere"], { input: "line\n".repeat(20_000) });
  assert.equal(code, 4, stderr);
  assert.match(stderr, /^0 records acknowledged .*failed\nquire: there is no topic "nowhere"[^\n]*\n$/);
  const alsoNoText = await quire(["produce", "nowhere"], { input: Buffer.from("line\nM\xfcller\n", "latin1") });
  assert.equal(alsoNoText.code, 4, alsoNoText.stderr);
});

test("binary lines keep all their bytes, even without a newline at the end", async () => {
  cluster.createTopic("binary", 1);
  const bytes = Buffer.from([0, 255, 254, 13, 10, 195, 40, 10, 0, 13]);
  const { code, stderr } = await quire(["produce", "binary", "--encoding", "binary"], { input: bytes });
  assert.deepEqual([code, /^3 records/.test(stderr)], [0, true], stderr);
  const { stdout } = await quire(["consume", "binary", "--to-end", "--json"]);
  const records = stdout.trim().split("\n").map(json) as { value?: string; valueBase64?: string }[];
  const values = records.map(({ value, valueBase64 }) =>
    value === undefined ? Buffer.from(valueBase64 ?? "", "base64") : Buffer.from(value),
  );
  assert.deepEqual(values, [Buffer.from([0, 255, 254, 13]), Buffer.from([195, 40]), Buffer.from([0, 13])]);
});

test("the rows of a table become records with keys, but none does while one is ambiguous or in a dry run", async () => {
  cluster.createTopic("table", 1);
  const path = join(folder, "prices.csv");
  writeFileSync(path, "name;price\ntea;3\ncoffee;1,250\n");
  const send = (...more: string[]) =>
    inOwnProcess(["produce", "table", "--file", path, "--key-field", "name", ...more]);
  const refused = await send();
  assert.deepEqual(
    [refused.code, /"1,250" in line 3 .* --decimal comma/.test(refused.stderr)],
    [2, true],
    refused.stderr,
  );
  assert.equal(
    (await send("--decimal", "point", "--dry-run")).stdout,
    '{"name":"tea","price":3}\n{"name":"coffee","price":1250}\n',
  );
  assert.equal((await send("--decimal", "comma")).code, 0);
  assert.deepEqual(
    cluster.records("table").map(({ key, value }) => `${key} ${value}`),
    ['tea {"name":"tea","price":3}', 'coffee {"name":"coffee","price":1.250}'],
  );
});

test("records are in UTF-8 whatever the encoding of the file is, and blank lines are skipped", async () => {
  cluster.createTopic("encoded", 1);
  const path = join(folder, "export.csv");
  writeFileSync(path, Buffer.from("Ann;1\r\nM\xfcller;2\r\n\r\n", "latin1"));
  const send = (...more: string[]): Promise<QuireResult> =>
    quire(["produce", "encoded", "--file", path, "--key-separator", ";", ...more]);
  const refused = await send();
  assert.equal(refused.code, 2);
  assert.match(
    refused.stderr,
    /^1 record acknowledged [^\n]*\nquire: line 2 is not utf-8 text after "M"; only line 1 was processed\. [^\n]*\n$/,
  );
  const sent = await send("--encoding", "windows-1252");
  assert.deepEqual([sent.code, /^2 records acknowledged/.test(sent.stderr)], [0, true], sent.stderr);
  assert.deepEqual(
    cluster.records("encoded").map(({ key }) => key),
    ["Ann", "Ann", "Müller"],
  );
});

test("produce --records copies the records that consume --json prints, with their bytes, headers and times", async () => {
  cluster.createTopic("copy", 1);
  const records = [
    {
      timestamp: "2026-01-31T08:00:00.000Z",
      key: "k",
      value: 'two\nlines, {"n":1.0}',
      headers: [{ key: "h", value: "1" }],
    },
    {
      timestamp: "2026-01-31T08:00:00.001Z",
      key: null,
      valueBase64: "/wA=",
      headers: [{ key: "b", valueBase64: "/w==" }],
    },
    { timestamp: "2026-01-31T08:00:00.002Z", keyBase64: "/w==", value: null, headers: [] },
  ].map((record, offset) => ({ partition: 0, offset, ...record }));
  const written = records.map((record) => `${JSON.stringify(record)}\n`).join("");
  const produced = await quire(["produce", "copy", "--records"], { input: written });
  assert.equal(produced.code, 0, produced.stderr);
  assert.equal((await quire(["consume", "copy", "--to-end", "--json"])).stdout, written);
  const wrong = await quire(["produce", "copy", "--records"], { input: '{"value":"a"}\n{"key":null}\n' });
  assert.match(
    wrong.stderr,
    /line 1: is not a record as quire consume --json writes it: it has no key\n.*line 2: .*it has no value/s,
  );
});

test("a line that is too long ends produce, after a report of the records that were sent", async () => {
  cluster.createTopic("endless-line", 1);
  const { code, stderr } = await quire(["produce", "endless-line"], { input: `first\n${"x".repeat(20_000_000)}` });
  assert.equal(code, 2);
  assert.match(
    stderr,
    /^1 record acknowledged [^\n]*\nquire: line 2 is longer than 18 MiB; only line 1 was processed\.[^\n]*\n$/,
  );
});

test("a line that is too large for a record does not stop the next ones", async () => {
  cluster.createTopic("large-line", 1);
  const { code, stderr } = await quire(["produce", "large-line"], { input: `${"x".repeat(1_100_000)}\nafter\n` });
  assert.equal(code, 1);
  assert.match(
    stderr,
    /^quire: line 1: a record of \d+ bytes is too large [^\n]*\n1 record acknowledged [^\n]*, 1 failed\n$/,
  );
});

test("consume starts at the given offset or time, and refuses an offset beyond the end", async () => {
  await seed("places", ["a", "b", "c"]);
  const from = (place: string): Promise<QuireResult> => quire(["consume", "places", "--from", place, "--to-end"]);
  assert.deepEqual(await from("1h"), { code: 0, stdout: "a\nb\nc\n", stderr: "" });
  assert.deepEqual(await from("2"), { code: 0, stdout: "c\n", stderr: "" });
  assert.deepEqual(await from("4"), {
    code: 2,
    stdout: "",
    stderr: "quire: places/0 has no offset 4 yet; its next record will have offset 3\n",
  });
});

test("after Ctrl-C, produce waits for the records in flight", async () => {
  cluster.createTopic("interrupted", 1);
  const onStart = (child: ChildProcess): void => {
    child.stdin?.write("first\n");
    void until(() => cluster.records("interrupted").length > 0).then(() => child.kill("SIGINT"));
  };
  const { code, stderr } = await inOwnProcess(["produce", "interrupted"], { onStart });
  assert.equal(code, 130, stderr);
  assert.match(stderr, /^1 record acknowledged in /);
});

test("produce reads a named pipe to its end, and Ctrl-C ends it while the writer is silent", {
  skip: process.platform !== "linux",
}, async (context) => {
  cluster.createTopic("fifo", 1);
  const path = join(folder, "fifo");
  execFileSync("mkfifo", [path]);
  const produce = ["produce", "fifo", "--file", path];
  const [whole] = await Promise.all([quire(produce), writeFile(path, "first\n")]);
  assert.deepEqual([whole.code, cluster.values("fifo")], [0, ["first"]], whole.stderr);

  let child: ChildProcess | undefined;
  const running = inOwnProcess(produce, { timeoutMs: WAIT_MS_MAX, onStart: (started) => (child = started) });
  const writer = await open(path, "w");
  context.after(() => writer.close());
  await writer.write("second\n");
  await until(() => cluster.records("fifo").length === 2);
  child?.kill("SIGINT");
  assert.equal((await running).code, 130);
});

test("produce refuses a folder in place of a file", async () => {
  cluster.createTopic("folder", 1);
  const { code, stderr } = await quire(["produce", "folder", "--file", folder]);
  assert.equal(code, 2, stderr);
  assert.match(stderr, /^0 records acknowledged [^\n]*\nquire: cannot read [^\n]*directory[^\n]*\n$/);
});

test("Ctrl-C ends consume with exit code 0", async () => {
  await seed("endless", ["first"]);
  const { code, stdout, stderr } = await quire(["consume", "endless"], { onOutput: () => reused.signal("SIGINT") });
  assert.deepEqual([code, stdout, stderr], [0, "first\n", ""]);
});

test("consume --filter prints only records that match, and reports how many it has read", async () => {
  await seed("searched", ['{"id":1}', "second", '{"id":2}', "SECOND again"]);
  const byText = await quire(["consume", "searched", "--filter", "second", "--follow", "--count", "2"]);
  assert.deepEqual(
    [byText.code, byText.stdout, byText.stderr],
    [0, "second\nSECOND again\n", "Scanned 4 records, found 2\n"],
  );
  const byField = await quire(["consume", "searched", "--filter", "id=2", "--to-end"]);
  assert.deepEqual([byField.code, byField.stdout, byField.stderr], [0, '{"id":2}\n', "Scanned 4 records, found 1\n"]);
  const inGroup = await quire(["consume", "searched", "--filter", "x", "--group", "billing"]);
  assert.deepEqual([inGroup.code, inGroup.stdout], [2, ""]);
  assert.equal((await quire(["consume", "searched", "--follow", "--to-end"])).code, 2);
});

test("produce names a file that exists and cannot be opened", async (context) => {
  // Unlike a file without permissions, a socket cannot be opened by root either.
  const path = join(folder, "socket");
  const server = createServer().listen(path);
  context.after(() => server.close());
  const { code, stderr } = await quire(["produce", "lines", "--file", path]);
  assert.match(stderr, /^quire: cannot read .*socket: [^\n]+\n$/);
  assert.equal(code, 2);
});

test("consume ends without a message when its output is closed", async () => {
  await seed(
    "piped",
    Array.from({ length: 20_000 }, () => "line"),
  );
  const { code, stderr } = await inOwnProcess(["consume", "piped"], { onOutput: (child) => child.stdout?.destroy() });
  assert.deepEqual([code, stderr], [0, ""]);
});

test("a closed pipe neither hides a failure nor stops produce", async () => {
  cluster.createTopic("unheard", 1);
  const produce = ["produce", "unheard", "--key-separator", ":", "--json"];
  const codeWithout = async (stream: "stdout" | "stderr"): Promise<QuireResult["code"]> =>
    (await inOwnProcess(produce, { input: `no key\nk:${stream}\n`, onStart: (child) => child[stream]?.destroy() }))
      .code;
  assert.deepEqual(await Promise.all([codeWithout("stdout"), codeWithout("stderr")]), [1, 1]);
  assert.deepEqual(cluster.values("unheard").sort(), ["stderr", "stdout"]);
});

test("topic explain works without a topic, and refuses unsafe settings", async () => {
  const without = await reused.run([
    "topic",
    "explain",
    "--replicas",
    "5",
    "--write-quorum",
    "4",
    "--read-quorum",
    "3",
    "--json",
  ]);
  assert.deepEqual((json(without.stdout) as { tolerance: unknown }).tolerance, {
    downForWrites: 1,
    downForElections: 1,
    disksLost: 3,
    powerLost: 5,
  });
  const unsafe = await reused.run(["topic", "explain", "--replicas", "3", "--write-quorum", "1", "--read-quorum", "2"]);
  assert.equal(unsafe.code, 2);
  assert.match(unsafe.stderr, /^quire: W \+ R = 3 is not above N = 3, .*a safe choice for N=3 is W=2 R=2$/m);
});

test("each kind of error has its exit code, and one line on standard error", async () => {
  const missing = await quire(["topic", "describe", "no-such-topic"]);
  assert.deepEqual([missing.code, missing.stdout], [4, ""]);
  assert.match(missing.stderr, /^quire: [^\n]+\n$/);
  const unreachable = await reused.run(["cluster", "status", "--brokers", "127.0.0.1:1", "--timeout", "300ms"]);
  assert.equal(unreachable.code, 3);
  assert.match(unreachable.stderr, /^quire: [^\n]+\n$/);
  const asJson = await quire(["topic", "describe", "no-such-topic", "--json"]);
  assert.equal((json(asJson.stderr) as { error: { reason: string } }).error.reason, "TOPIC_NOT_FOUND");
});

test("after --, a topic name may begin with a dash", async () => {
  cluster.createTopic("-dash", 1);
  const brokers = ["--brokers", cluster.addresses.join(",")];
  const produced = await reused.run(["produce", ...brokers, "--key-separator", ":", "--", "-dash"], {
    input: "k:one\n",
  });
  assert.equal(produced.code, 0, produced.stderr);
  assert.deepEqual(await reused.run([...brokers, "consume", "--to-end", "--partition", "0", "--", "-dash"]), {
    code: 0,
    stdout: "one\n",
    stderr: "",
  });
  const unknown = await reused.run(["topic", "describe", "--", "a", "--json"]);
  assert.match(unknown.stderr, /^quire: unknown argument: --json\n/);
});

test("--version prints the version of this package in every folder", async () => {
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "somebody-elses", version: "9.9.9" }));
  const { version } = JSON.parse(readFileSync(new URL("../../../package.json", import.meta.url), "utf8")) as {
    version: string;
  };
  assert.deepEqual(await runQuire(["--version"], { folder }), { code: 0, stdout: `${version}\n`, stderr: "" });
});

test("a tombstone differs from an empty value in both directions", async () => {
  cluster.createTopic("prices", 1);
  await quire(["produce", "prices", "--key-separator", ":", "--tombstone", "null"], {
    input: "a:\nb:null\nc:nullable\n",
  });
  assert.deepEqual(cluster.values("prices"), ["", undefined, "nullable"]);
  const { stdout } = await quire(["consume", "prices", "--to-end", "--key-separator", "=", "--tombstone", "(deleted)"]);
  assert.equal(stdout, "a=\nb=(deleted)\nc=nullable\n");
});
