import assert from "node:assert/strict";
import { test } from "node:test";
import { InProcessCluster } from "../../support/in-process-cluster.ts";
import { ReusedQuire } from "../../support/reused-quire.ts";
import { until } from "../../support/until.ts";

test("the description of a topic marks a parked partition, and shows its offsets without an election", async (t) => {
  await using cluster = await InProcessCluster.start({
    flags: ["--parking-open-replicas-max=0", "--parking-idle-ms=300"],
  });
  const commands = new ReusedQuire();
  t.after(() => commands.close());
  const describe = async (...more: string[]) =>
    (await commands.run(["topic", "describe", "orders", ...more, "--brokers", cluster.addresses[0] ?? ""], {})).stdout;
  const quire = await cluster.connect();
  await quire.topic("orders").create({ partitions: 1 });
  await quire.topic("orders").send("one");
  await until(async () => (await quire.statistics().partitions("orders"))[0]?.parked === true, "it is parked");
  await until(async () => (await quire.statistics().partitions("orders"))[0]?.latest === 1, "its row is reported");

  const [first] = JSON.parse(await describe("--json")).partitionStates;
  assert.deepEqual([first.parked, first.earliest, first.latest], [true, 0, 1]);
  assert.match(await describe(), new RegExp(`^0 +${first.leader} \\(parked\\) +${first.term} `, "m"));
});
