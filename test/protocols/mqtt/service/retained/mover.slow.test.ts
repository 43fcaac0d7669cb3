import assert from "node:assert/strict";
import { test } from "node:test";
import { retainedLimits } from "../../../../../src/protocols/mqtt/state/retained/retained-limits.ts";
import { Lines } from "../../../../../src/server/routing/peers/lines.ts";
import type { SimBroker } from "../../../../simulation/run/sim-broker.ts";
import { numbers } from "../../../../simulation/scenarios/scenario.ts";
import { RetainedCluster } from "./retained-cluster.ts";

const messages = (count: number): string[] => numbers(count).map((n) => `a/${n + 10_000}=${n}`);

test("a subscription during a move gets each message once", () =>
  RetainedCluster.run(async (cluster) => {
    const sent = [...messages(3 * retainedLimits.sliceRows), "b=stays"];
    await cluster.send(sent);
    await cluster.map({ "a/#": "jobs" });
    assert.deepEqual(await Promise.all([cluster.subscribe("a/15999"), cluster.subscribe()]), [["a/15999=5999"], sent]);
    await cluster.retained.awaitMoves();
    await cluster.quire.topic("mqtt").delete();
    assert.deepEqual(await cluster.subscribe(), sent.slice(0, -1));
  }));

test("a newer message and a deletion at the new home win, however long the former home is down", () =>
  RetainedCluster.run(
    async (cluster) => {
      const { scenario } = cluster;
      await cluster.send(["a/deleted=old", "a/kept=old", "a/replaced=old"]);
      const former = cluster.leader();
      former.process?.die();
      await scenario.sleep(3_000);
      await cluster.map({ "a/#": "jobs" });
      await cluster.send(["a/deleted=", "a/replaced=new"], { topic: "jobs" });
      await scenario.sleep(2 * retainedLimits.deletedMs);
      await cluster.crash(former);
      assert.deepEqual(await cluster.subscribe(), ["a/kept=old", "a/replaced=new"]);
      await scenario.until(() => cluster.rows() === 0 && cluster.rows("jobs") === 2);
    },
    { replicas: 1 },
  ));

test("no message is lost or outdated if a broker dies during a move", () =>
  RetainedCluster.run(async (cluster) => {
    const { scenario } = cluster;
    await cluster.quire.topic("jobs").update({ partitions: 2 });
    for (const round of numbers(18)) {
      const [from, to] = round % 2 === 0 ? ["mqtt", "jobs"] : ["jobs", "mqtt"];
      const sent = messages(60).map((text) => text + String(round).repeat(500));
      await cluster.send(sent, { topic: from });
      await cluster.subscribe("a/none");
      await cluster.map({ "a/#": to });
      await scenario.sleep(round);
      await cluster.crash(scenario.brokers[round % 3] as SimBroker);
      assert.deepEqual([await cluster.subscribe(), (await cluster.retained.usage()).count], [sent, sent.length]);
    }
  }));

test("a message that returns before its handover is confirmed stays", (context) =>
  RetainedCluster.run(async (cluster) => {
    const { scenario, quire } = cluster;
    await cluster.send(["a/1=1"]);
    await cluster.subscribe();
    await quire.topic("jobs").transferLeader(0, (cluster.leader().nodeId % 3) + 1);
    const { open } = Lines.prototype;
    const held: (() => void)[] = [];
    let firstMover: Lines | undefined;
    context.mock.method(
      Lines.prototype,
      "open",
      function (this: Lines, ...[partition, kind, greeting, events]: Parameters<Lines["open"]>) {
        if (kind === "retained-adopt") firstMover ??= this;
        const holding = { receive: (answer: unknown) => held.push(() => events.receive(answer)), ended() {} };
        return open.call(
          this,
          partition,
          kind,
          greeting,
          kind === "retained-adopt" && this === firstMover ? holding : events,
        );
      },
    );
    await cluster.map({ "a/#": "jobs" });
    await scenario.until(() => held.length > 0);
    await cluster.map({});
    await scenario.until(() => cluster.rows("jobs") === 0);
    for (const answer of held) answer();
    await cluster.retained.awaitMoves();
    assert.deepEqual(await cluster.subscribe(), ["a/1=1"]);
  }));
