import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { catchUpText } from "../../../src/cli/status/group-lag.ts";
import { startFakeCluster } from "../../support/fake-broker.ts";
import type { FakeCluster } from "../../support/fake-cluster.ts";
import { ReusedQuire, type ReusedQuireOptions } from "../../support/reused-quire.ts";
import type { QuireResult } from "../../support/run-quire.ts";

const reused = new ReusedQuire();
let cluster: FakeCluster;
let stop: () => Promise<void>;
before(async () => {
  ({ cluster, stop } = await startFakeCluster(3));
  cluster.createTopic("orders", 2);
});
after(async () => {
  await reused.close();
  await stop();
});

const quire = (args: readonly string[], options: ReusedQuireOptions = {}): Promise<QuireResult> =>
  reused.run([...args, "--brokers", cluster.addresses.join(",")], options);

test("the time to catch up is unknown at a rate of 0, until records have waited for half a minute", () => {
  const owned = { owner: "m", lagMs: 1, lag: 100 };
  assert.equal(catchUpText({ ...owned, recordsPerSecond: 10 }), "10 s");
  assert.equal(catchUpText({ ...owned, recordsPerSecond: 0 }), "?", "a new record may be in its handler");
  assert.equal(catchUpText({ ...owned, lagMs: 30_000, recordsPerSecond: 0 }), "stuck");
  assert.equal(catchUpText({ ...owned, owner: undefined, recordsPerSecond: 3 }), "no owner");
  assert.equal(catchUpText({ ...owned, lagMs: 30_000, recordsPerSecond: 0, waitsFor: { partition: 0 } }), "waits");
  assert.equal(catchUpText({ ...owned, lag: 0, recordsPerSecond: 0 }), "-");
  assert.equal(catchUpText({ ...owned, lag: undefined, recordsPerSecond: undefined }), "?");
});

test("a member of a group stops after --count records, and the next member continues after them", async () => {
  await quire(["produce", "orders", "--key-separator", ":"], { input: "k:1\nk:2\nk:3\n" });
  const first = await quire(["consume", "orders", "--group", "billing", "--count", "2"]);
  assert.deepEqual([first.code, first.stdout, first.stderr], [0, "1\n2\n", ""]);
  const next = await quire(["consume", "orders", "--group", "billing", "--count", "1"]);
  assert.deepEqual([next.code, next.stdout], [0, "3\n"]);
  for (const wrong of [["--from", "15m"], ["--partition", "1"], ["--to-end"]]) {
    assert.equal((await quire(["consume", "orders", "--group", "billing", ...wrong])).code, 2);
  }
});

test("consumer groups can be listed, described, reset and deleted", async () => {
  const { offsets } = cluster.groups.group("reports");
  const at = cluster.records("orders", 0).length > 0 ? 0 : 1;
  offsets.set(`orders/${at}`, { offset: 1, generation: 1 });
  cluster.groups.group("reports").owners.set(`orders/${at}`, { memberId: "m-1", generation: 1 });
  const listed = await quire(["group", "list"]);
  assert.match(listed.stdout, /^GROUP +STATE +MEMBERS .*\n(billing .*\n)?reports +empty +0 +uniform +1/m);
  const described = await quire(["group", "describe", "reports"]);
  assert.match(described.stdout, /lag +2 records, the oldest is 90 s old/);
  assert.match(described.stdout, new RegExp(`orders +${at} +1 +3 +2 +90 s +0 +stuck +m-1`));
  assert.match(
    described.stdout,
    new RegExp(`Stuck: orders/${at} at offset 1 since \\d\\d:\\d\\d:\\d\\d \\(90 s\\)\\. Owner: m-1\\.`),
  );
  const json = JSON.parse((await quire(["group", "describe", "reports", "--json"])).stdout) as {
    partitions: { lag: number; stuck: boolean }[];
  };
  assert.deepEqual(
    json.partitions.map(({ lag, stuck }) => [lag, stuck]),
    [[2, true]],
  );
  const tried = await quire(["group", "reset", "reports", "--topic", `orders:${at}`, "--to", "latest", "--dry-run"]);
  assert.match(tried.stdout, /WOULD BE/);
  assert.equal(offsets.get(`orders/${at}`)?.offset, 1);
  const reset = await quire(["group", "reset", "reports", "--topic", "orders", "--to", "latest"]);
  assert.deepEqual([reset.code, offsets.get(`orders/${at}`)?.offset], [0, 3], reset.stderr);
  const whole = await quire([
    "group",
    "reset",
    "reports",
    "--topic",
    "orders",
    "--topic",
    "orders:0",
    "--to",
    "latest",
    "--dry-run",
    "--json",
  ]);
  const allPartitions = await quire([
    "group",
    "reset",
    "reports",
    "--topic",
    "orders",
    "--to",
    "latest",
    "--dry-run",
    "--json",
  ]);
  assert.equal(whole.stdout, allPartitions.stdout, "a topic without partitions means all of them, whatever follows");
  assert.equal((await quire(["group", "reset", "reports", "--topic", "orders:x", "--to", "latest"])).code, 2);
  const deleted = await quire(["group", "delete", "reports", "--yes"]);
  assert.equal(deleted.stdout, "Group reports and its committed offsets are deleted.\n");
  assert.equal((await quire(["group", "describe", "reports"])).code, 4);
});

test("the lag of a group with a filter is an upper bound, and a consumer that removes the filter warns", async () => {
  cluster.createTopic("sales", 1);
  await quire(["produce", "sales"], { input: "1\n2\n3\n" });
  cluster.groups.group("eu").offsets.set("sales/0", { offset: 1, generation: 0 });
  cluster.groups.filters.set("eu", { key: "eu.*", separator: "", where: "" });
  const { stdout } = await quire(["group", "describe", "eu"]);
  assert.match(stdout, /lag +≤ 2 records, /);
  assert.match(stdout, /sales +0 +1 +3 +≤ 2 /);
  const removing = await quire(["consume", "sales", "--group", "eu", "--count", "1"]);
  assert.deepEqual([removing.code, removing.stdout], [0, "2\n"]);
  assert.match(
    removing.stderr,
    /Warning: this command has removed the filter of group eu: it had \[key eu\.\*\], and now has none\./,
  );
});

test("a partition that waits for its parent says so instead of naming an owner", async () => {
  cluster.createTopic("grown", 2);
  await quire(["produce", "grown", "--partition", "1"], { input: "1\n" });
  const group = cluster.groups.group("grown");
  group.offsets.set("grown/1", { offset: 0, generation: 1 });
  group.waits = new Map([["grown/1", { partition: 0, offset: 5_000, remaining: 1_200 }]]);
  const { stdout } = await quire(["group", "describe", "grown"]);
  assert.match(stdout, /^grown +1 .* waits +waits for partition 0 to reach offset 5,000 \(1,200 to go\)$/m);
  assert.doesNotMatch(stdout, /stuck|no owner/i);
});
