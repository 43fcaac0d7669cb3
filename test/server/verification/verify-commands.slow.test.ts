/** `quire verify`, with brokers on a real disk. */
import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { InProcessCluster, STEADY_LEADERS } from "../../support/in-process-cluster.ts";
import { ReusedQuire } from "../../support/reused-quire.ts";

const MARK = "a record that will rot";

/** Flips a bit of a marked record in the first segment that has it, and returns a check of that record. */
function rot(folder: string, mark: string): () => boolean {
  const file = fs
    .readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((name) => path.join(folder, name))
    .find((each) => /logs.*\.log$/.test(each) && fs.readFileSync(each).includes(mark));
  assert.ok(file !== undefined);
  const descriptor = fs.openSync(file, "r+");
  fs.writeSync(descriptor, "A", fs.readFileSync(file).indexOf(mark));
  fs.closeSync(descriptor);
  return () => fs.readFileSync(file).includes(mark);
}

test("verify start repairs what it can, names the rest, and verify status shows the result", async (context) => {
  await using cluster = await InProcessCluster.start({ flags: [...STEADY_LEADERS, "--disk-small-log-bytes-max", "0"] });
  const commands = new ReusedQuire();
  context.after(() => commands.close());
  const run = (line: string) => commands.run([...line.split(" "), "--brokers", cluster.addresses.join()]);
  const quire = await cluster.connect();
  // A record of this size bypasses the journal.
  const send = (topic: string) => quire.topic(topic).send(`${MARK} in ${topic}`.padEnd(100_000, "x"));
  await quire.topic("orders").create({ partitions: 1, writeQuorum: 3 });
  await quire.topic("single").create({ partitions: 1, replicas: 1 });
  await Promise.all([send("orders"), send("single")]);
  assert.match((await run("verify status")).stdout, /^1 +never +- +- +- +0 +in /m);

  const isIntact = rot(cluster.folder, `${MARK} in orders`);
  assert.equal(isIntact(), false);
  const repaired = await run("verify start --wait --json");
  assert.equal(repaired.code, 0, repaired.stderr);
  const brokers: { verification: { last: { repairedFiles: number } } }[] = JSON.parse(repaired.stdout).brokers;
  assert.deepEqual(brokers.map(({ verification }) => verification.last.repairedFiles).sort(), [0, 0, 1]);
  assert.equal(isIntact(), true);

  rot(cluster.folder, `${MARK} in single`);
  const damaged = await run("verify start --wait");
  assert.equal(damaged.code, 1);
  assert.match(damaged.stdout.replaceAll(/\s+/g, " "), /with offsets 0 to 0 of single\/0, is damaged/);

  const unknown = await run("verify start --broker 9");
  assert.deepEqual([unknown.code, unknown.stderr], [4, "quire: there is no broker 9; the brokers are 1, 2, 3\n"]);
});
