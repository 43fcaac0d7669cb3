import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { InProcessCluster, STEADY_LEADERS } from "../../support/in-process-cluster.ts";
import { ReusedQuire } from "../../support/reused-quire.ts";

let cluster: InProcessCluster;
before(async () => {
  cluster = await InProcessCluster.start({ brokers: 1, flags: STEADY_LEADERS });
});
after(() => cluster[Symbol.asyncDispose]());
const reused = new ReusedQuire();
after(() => reused.close());

const quire = (line: string, ...more: string[]) =>
  reused.run([...line.split(" "), ...more, "--brokers", cluster.addresses.join()]);

test("a flow is sent from a file unless a value would change, and the advised command shows it as a tree", async (t) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-test-"));
  t.after(() => rmSync(folder, { recursive: true }));
  const send = (value: string) => {
    const children = `{"topic":"steps","value":${value},"onFailure":"hold"},{"topic":"steps","value":2,"delayMs":3600000}`;
    writeFileSync(
      join(folder, "flow.json"),
      `\uFEFF{"topic":"steps","group":"run","jobId":"all","value":null,"children":[${children}]}`,
    );
    return quire("flow send", join(folder, "flow.json"));
  };
  await quire("topic create steps --partitions 1");
  assert.match((await send('{"id":12345678901234567890}')).stderr, /child 1 of the flow has a number beyond/);
  const { stdout, stderr } = await send("1");
  const [, advised = ""] = /^Sent 3 jobs\. See quire (.*)/.exec(stdout) ?? assert.fail(stderr);
  assert.match(
    (await quire(advised)).stdout,
    /^steps +run +0:\d+ +all +blocked .*\n├ steps .* waiting +hold .*\n└ steps .* delayed +fail /m,
  );
  assert.match((await send("1")).stderr, /the flow was not created, because the job id "all" is taken/);
  assert.match((await quire("flow show run --topic steps --job 0:999")).stderr, /is in no flow/);
});
