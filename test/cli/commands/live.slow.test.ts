import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { startFakeCluster } from "../../support/fake-broker.ts";
import type { FakeCluster } from "../../support/fake-cluster.ts";
import { ReusedQuire } from "../../support/reused-quire.ts";
import { type QuireResult, runQuire } from "../../support/run-quire.ts";

let cluster: FakeCluster;
let stop: () => Promise<void>;
before(async () => {
  ({ cluster, stop } = await startFakeCluster(1));
  const traffic = { recordsIn: 5, bytesIn: 1_024, recordsOut: 0, bytesOut: 0 };
  cluster.statistics.cluster = { traffic, topics: 2, brokers: [{ nodeId: 1, address: "127.0.0.1:9701", alive: true }] };
  cluster.statistics.topics = [{ topic: "orders", traffic }, { topic: "payments" }];
  cluster.statistics.groups = [{ group: "payroll", kafka: true }];
});
after(() => stop());

const online = (args: readonly string[]): string[] => [...args, "--brokers", cluster.addresses.join(",")];

test("top prints a table without control sequences if its output is not a terminal", async (context) => {
  const reused = new ReusedQuire();
  context.after(() => reused.close());
  const quire = (args: readonly string[]): Promise<QuireResult> => reused.run(online(args));
  const { code, stdout, stderr } = await quire(["top", "--once"]);
  assert.deepEqual([code, stderr], [0, ""]);
  assert.match(stdout, /^\d\d:\d\d:\d\d {2}In 1\.02 kB\/s .*\n● All is well/);
  assert.match(stdout, /\norders +1\.02 kB\/s +0 B\/s +5\/s .*\npayments +– +– +–/);
  const { stdout: json } = await quire(["top", "--once", "--json", "--filter", "pay"]);
  const {
    cluster: found,
    topics,
    groups,
  } = JSON.parse(json) as { cluster: { topics: number }; topics: { topic: string }[]; groups: unknown[] };
  assert.deepEqual([found.topics, topics.map(({ topic }) => topic)], [2, ["payments"]]);
  assert.equal(groups.length, 1, "Kafka's groups are listed too");
  assert.equal((await quire(["top", "--interval", "1ms"])).code, 2);
});

test("top and --watch print one JSON object per line, until Ctrl-C", async () => {
  const watch = (...args: string[]): Promise<QuireResult> =>
    runQuire(online([...args, "--json"]), {
      onOutput: (child, output) => {
        if (output.split("\n").length > 2 && !child.killed) child.kill("SIGINT");
      },
    });
  for (const { code, stdout, stderr } of await Promise.all([
    watch("top", "--interval", "1s"),
    watch("group", "list", "--watch"),
  ])) {
    assert.deepEqual([code, stderr], [0, ""]);
    for (const line of stdout.trimEnd().split("\n")) assert.equal(typeof JSON.parse(line), "object");
  }
});
