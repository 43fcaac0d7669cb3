import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { startFakeCluster } from "../../support/fake-broker.ts";
import type { FakeCluster } from "../../support/fake-cluster.ts";
import { ReusedQuire, type ReusedQuireOptions } from "../../support/reused-quire.ts";
import type { QuireResult } from "../../support/run-quire.ts";

const reused = new ReusedQuire();
let cluster: FakeCluster;
let stop: () => Promise<void>;
before(async () => {
  ({ cluster, stop } = await startFakeCluster(3));
});
after(async () => {
  await reused.close();
  await stop();
});

const quire = (args: readonly string[], options: ReusedQuireOptions = {}): Promise<QuireResult> =>
  reused.run([...args, "--brokers", cluster.addresses.join(",")], options);

test("an update shows the settings before and after it, and warns that keys change partitions", async () => {
  cluster.createTopic("grows", 2);
  const { code, stdout } = await quire(["topic", "update", "grows", "--partitions", "4"]);
  assert.equal(code, 0);
  assert.match(stdout, /^partitions {2}2 {7}4$/m);
  assert.match(stdout, /consumers may read a key's new records before its old ones/);
  assert.equal(
    (await quire(["topic", "update", "grows", "--partitions", "4"])).stdout,
    "Topic grows has these settings already.\n",
  );
  const nothing = await quire(["topic", "update", "grows"]);
  assert.deepEqual([nothing.code, /nothing to change/.test(nothing.stderr)], [2, true]);
});

test("a shorter retention asks at a terminal, but not in a script", async () => {
  cluster.createTopic("shrinks", 1);
  const update = (time: string, options: ReusedQuireOptions, ...more: string[]): Promise<QuireResult> =>
    quire(["topic", "update", "shrinks", "--retention-time", time, ...more], options);
  const answering = (answer: string): ReusedQuireOptions => ({ isTerminal: true, input: `${answer}\n` });
  const refused = await update("2s", answering("n"));
  assert.deepEqual([refused.code, refused.stdout], [130, ""]);
  assert.match(
    refused.stderr,
    /deletes the records of topic shrinks that are older than 2 s.*\nType shrinks to confirm/,
  );
  assert.equal((await update("2s", answering("shrinks"))).code, 0);
  for (const unasked of [await update("1s", answering("n"), "--yes"), await update("1s", {})])
    assert.deepEqual([unasked.code, unasked.stderr], [0, ""]);
});

test("the output for a moved leader names the preferred leader, which will take over again", async () => {
  cluster.createTopic("moves", 1);
  const { code, stdout } = await quire(["topic", "move-leader", "moves", "--partition", "0", "--broker", "3"]);
  assert.equal(code, 0);
  assert.match(
    stdout,
    /^Broker 3 leads moves\/0 instead of broker 1\. After about 10 s, its preferred leader takes over again: broker 1\./,
  );
  assert.equal(cluster.partition("moves", 0).leader, 3);
});

test("records are trimmed before an offset in one partition, or before a time in all partitions", async () => {
  cluster.createTopic("trims", 2);
  await quire(["produce", "trims", "--partition", "1"], { input: "a\nb\nc\n" });
  const trim = (...more: string[]): Promise<QuireResult> => quire(["topic", "trim", "trims", ...more]);
  for (const [more, why] of [
    [["--before", "2"], /is an offset in one partition, but topic trims has 2; name the partition with --partition/],
    [["--before", "4", "--partition", "1"], /--before 4 is beyond the end of trims\/1, which is offset 3/],
  ] as const) {
    const { code, stderr } = await trim(...more);
    assert.deepEqual([code, why.test(stderr)], [2, true], stderr);
  }
  const planned = await trim("--before", "latest", "--dry-run", "--json");
  assert.deepEqual(JSON.parse(planned.stdout), [
    { partition: 0, before: 0, now: 0, records: 0, error: null },
    { partition: 1, before: 0, now: 3, records: 3, error: null },
  ]);
  assert.equal(cluster.partition("trims", 1).logStart, 0);
  assert.match((await trim("--before", "2", "--partition", "1")).stdout, /^1 +0 +2 +2$/m);
  assert.equal(cluster.partition("trims", 1).logStart, 2);
});

test("promote writes only to the companions of the chosen topics", async () => {
  for (const name of ["late", "late.quire-delayed", "latest", "other.quire-delayed"]) cluster.createTopic(name, 1);
  const { code, stdout } = await quire(["topic", "promote", "late*", "--json"]);
  assert.deepEqual([code, JSON.parse(stdout)], [0, { topics: ["late"] }]);
  assert.equal((await quire(["topic", "promote", "latest"])).stdout, "No matching topic has delayed messages.\n");
});
