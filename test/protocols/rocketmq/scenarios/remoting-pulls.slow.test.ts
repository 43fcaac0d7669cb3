import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { text } from "../../../../src/client/index.ts";
import { RequestCode, ResponseCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../../src/wire/services.ts";
import { assertBetween, MINUTE_MS } from "../../../simulation/scenarios/scenario.ts";
import { pullFrom, pullMessages, sendBack, subscribe } from "../support/remoting-pulls.ts";
import { type GroupScene, runGroupScenario } from "./group-scenario.ts";

const { SUCCESS, PULL_NOT_FOUND, PULL_RETRY_IMMEDIATELY, PULL_OFFSET_MOVED } = ResponseCode;

const numbers = (count: number, from = 0): string[] => Array.from({ length: count }, (_, at) => String(from + at));
const tagged = (tag: string, more = {}) => ({ headers: { "rocketmq-tag": tag, ...more } });
const outcomeOf = ({ code, next, bodies }: Awaited<ReturnType<typeof pullFrom>>) => [code, next, bodies];

function sceneOf({ scenario, quire, consumer }: GroupScene) {
  return {
    scenario,
    remoting: (nodeId = 1) => consumer("any", { nodeId }).client,
    /** `follower` does not lead the topic's only partition. */
    async filled(name: string, values: readonly string[] = [], settings = {}) {
      const topic = quire.topic(name, { serializer: text });
      await topic.create({ partitions: 1, settings });
      await Promise.all(values.map((value) => topic.send(value)));
      const leader = (await topic.partitions())[0]?.leader as number;
      return { topic, leader, follower: (leader % 3) + 1 };
    },
  };
}

function sceneTest(name: string, script: (parts: ReturnType<typeof sceneOf>) => Promise<void>): void {
  test(name, () => runGroupScenario((parts) => script(sceneOf(parts))));
}

sceneTest(
  "pulls page through a batch within their limits, and may be repeated, overlap and seek",
  async ({ filled, remoting }) => {
    const { follower } = await filled("paged", numbers(100));
    const client = remoting(follower);
    const first = await pullFrom(client, "paged", 0);
    assert.deepEqual([...outcomeOf(first), first.range], [SUCCESS, 32, numbers(32), [0, 100]]);
    assert.deepEqual(outcomeOf(await pullFrom(client, "paged", 32)), [SUCCESS, 64, numbers(32, 32)]);
    const overlapping = await Promise.all([32, 64, 64, 90].map((offset) => pullFrom(client, "paged", offset)));
    assert.deepEqual(
      overlapping.map(({ bodies }) => bodies),
      [numbers(32, 32), numbers(32, 64), numbers(32, 64), numbers(10, 90)],
    );
    const small = await pullFrom(client, "paged", 5, { fields: { maxMsgBytes: 1 } });
    assert.deepEqual([...outcomeOf(small), small.messages[0]?.queueOffset], [SUCCESS, 6, ["5"], 5]);
    assert.deepEqual(outcomeOf(await pullFrom(client, "paged", 100)), [PULL_NOT_FOUND, 100, []]);
    await client.send("paged", "new");
    assert.deepEqual(outcomeOf(await pullFrom(client, "paged", 100)), [SUCCESS, 101, ["new"]]);
    const refused = [
      { topic: "missing" },
      { queueId: 1 },
      { queueId: -1 },
      { queueOffset: "x" },
      { consumerGroup: "" },
    ];
    const answers = await Promise.all(refused.map((fields) => pullFrom(client, "paged", 0, { fields })));
    assert.deepEqual(
      answers.map(({ code }) => code),
      [17, 29, 29, 29, 29],
    );
  },
);

sceneTest("a waiting pull ends at its time, or at once with a new message", async ({ scenario, filled, remoting }) => {
  const { topic, follower } = await filled("waited");
  const client = remoting(follower);
  const startMs = scenario.nowMs;
  assert.deepEqual(outcomeOf(await pullFrom(client, "waited", 0, { waitMs: 15_000 })), [PULL_NOT_FOUND, 0, []]);
  assertBetween(scenario.nowMs - startMs, 14_900, 15_200);
  const waiting = [1, 2].map(() => pullFrom(client, "waited", 0, { waitMs: 15_000 }));
  await scenario.sleep(100);
  await topic.send("now");
  const sentMs = scenario.nowMs;
  for (const { bodies } of await Promise.all(waiting)) assert.deepEqual(bodies, ["now"]);
  assertBetween(scenario.nowMs - sentMs, 0, 50);
});

sceneTest("a pull passes recalls, and the gaps of compaction", async ({ scenario, filled, remoting }) => {
  const { topic, follower } = await filled("gaps", [], { cleanup: "compact", segmentAgeMs: 10_000 });
  const client = remoting(follower);
  for (const key of ["kept", "twice", "twice"]) await topic.send(key, { key });
  await topic.send("", { key: "recall", headers: { "rocketmq-recalls": "id" } });
  assert.deepEqual(outcomeOf(await pullFrom(client, "gaps", 3)), [PULL_RETRY_IMMEDIATELY, 4, []]);
  await scenario.until(async () => {
    await scenario.sleep(20_000);
    return (await pullFrom(remoting(follower), "gaps", 1)).messages[0]?.queueOffset === 2;
  }, 10 * MINUTE_MS);
  const messages = await pullMessages(remoting(follower), "gaps", 2);
  assert.deepEqual(
    messages.map(({ queueOffset }) => queueOffset),
    [0, 2],
  );
});

sceneTest(
  "an offset outside of the queue moves the consumer, also when retention overtakes its cursor",
  async ({ scenario, filled, remoting }) => {
    const { topic, follower } = await filled("moved", numbers(10));
    const client = remoting(follower);
    const movedFrom = async (offset: number) => outcomeOf(await pullFrom(client, "moved", offset));
    assert.deepEqual(await movedFrom(11), [PULL_OFFSET_MOVED, 0, []], "the queue may be a new one");
    assert.deepEqual((await pullFrom(client, "moved", 0)).next, 10);
    await Promise.all(numbers(5).map((value) => topic.send(value)));
    await topic.trim(0, 12);
    await scenario.sleep(20_000);
    for (const offset of [10, -1]) assert.deepEqual(await movedFrom(offset), [PULL_OFFSET_MOVED, 12, []]);
    assert.deepEqual(await movedFrom(16), [PULL_OFFSET_MOVED, 15, []]);
    assert.deepEqual((await pullFrom(client, "moved", 12)).range, [12, 15]);
  },
);

sceneTest("a consumer of a deleted topic reads its successor from the beginning", async ({ filled, remoting }) => {
  const { topic } = await filled("replaced", ["old", "old"]);
  const client = remoting();
  await pullFrom(client, "replaced", 0);
  const waiting = pullFrom(client, "replaced", 2, { waitMs: 15_000 });
  await topic.delete();
  assert.equal((await waiting).code, ResponseCode.TOPIC_NOT_EXIST);
  await filled("replaced", numbers(3));
  assert.deepEqual(outcomeOf(await pullFrom(client, "replaced", 2)), [PULL_OFFSET_MOVED, 0, []]);
  assert.deepEqual((await pullFrom(client, "replaced", 0)).bodies, numbers(3));
});

sceneTest(
  "the waiting pulls of a client that does not read get few messages",
  async ({ scenario, filled, remoting }) => {
    const { topic, follower } = await filled("unread");
    const client = remoting(follower);
    const waiting = numbers(24).map(() => pullFrom(client, "unread", 0, { waitMs: 15_000 }));
    await scenario.sleep(500);
    client.socket.pause();
    await topic.send("x".repeat(512 * KIB));
    await scenario.sleep(500);
    client.socket.resume();
    const empty = (await Promise.all(waiting)).filter(({ code }) => code !== SUCCESS);
    assertBetween(empty.length, 8, 23);
    for (const answer of empty) assert.deepEqual(outcomeOf(answer), [PULL_RETRY_IMMEDIATELY, 0, []]);
  },
);

sceneTest("waiting pulls copy a large message only as far as memory allows", async ({ scenario, filled, remoting }) => {
  const { topic, follower } = await filled("crowded");
  const selector = scenario.brokers[follower - 1]?.routing?.dataPlane.selector ?? assert.fail("the broker runs");
  const select = selector.select.bind(selector);
  let [selecting, peak] = [0, 0];
  selector.select = (request) => {
    peak = Math.max(peak, ++selecting);
    return select(request).finally(() => selecting--);
  };
  const client = remoting(follower);
  const waiting = numbers(100).map(() => pullFrom(client, "crowded", 0, { waitMs: 15_000 }));
  await scenario.sleep(500);
  peak = 0;
  await topic.send("x".repeat(MIB - KIB));
  for (const { code } of await Promise.all(waiting)) assert.ok(code === SUCCESS || code === PULL_RETRY_IMMEDIATELY);
  assertBetween(peak, 1, 33);
  assert.equal((await pullFrom(client, "crowded", 0)).next, 1, "the memory is free again");
});

sceneTest("a large message travels alone", async ({ filled, remoting }) => {
  const values = ["a", "b".repeat(3 * MIB), "c".repeat(200 * KIB), "d".repeat(200 * KIB)];
  const { follower } = await filled("large", values, { recordBytesMax: 4 * MIB });
  const client = remoting(follower);
  for (const [offset, value] of values.entries()) {
    const { bodies } = await pullFrom(client, "large", offset);
    assert.ok(bodies.length === 1 && bodies[0] === value);
  }
});

sceneTest(
  "the filter of a pull selects by tags or SQL92, and its group passes the other messages",
  async ({ scenario, filled, remoting }) => {
    const { topic } = await filled("filtered");
    for (const [n, tag] of ["A", "B", "C", "B"].entries()) await topic.send(`${tag}${n}`, tagged(tag, { n: `${n}` }));
    const client = remoting();
    const sql = { filter: "TAGS = 'B' AND n > 1", fields: { expressionType: "SQL92" } };
    assert.deepEqual(outcomeOf(await pullFrom(client, "filtered", 0, { filter: "A || C" })), [
      SUCCESS,
      4,
      ["A0", "C2"],
    ]);
    assert.deepEqual((await pullFrom(client, "filtered", 0, sql)).bodies, ["B3"]);
    const startMs = scenario.nowMs;
    const none = await pullFrom(client, "filtered", 0, { filter: "D", waitMs: 15_000 });
    assertBetween(scenario.nowMs - startMs, 1_000, 1_500);
    assert.deepEqual(outcomeOf(none), [PULL_RETRY_IMMEDIATELY, 4, []]);
    assert.equal((await pullFrom(client, "filtered", 0, { ...sql, filter: "n >" })).code, 23);
    const check = async (expressionType: string, subString: string) =>
      (await client.request(RequestCode.CHECK_CLIENT_CONFIG, {}, { subscriptionData: { expressionType, subString } }))
        .code;
    assert.deepEqual(
      [await check("SQL92", "n > 1"), await check("SQL92", "n >"), await check("XPATH", "")],
      [0, 23, 23],
    );
  },
);

sceneTest(
  "the filter of the heartbeat applies on every broker, but an outdated one skips nothing",
  async ({ scenario, filled, remoting }) => {
    const { topic } = await filled("beats");
    for (const tag of ["A", "B"]) await topic.send(tag, tagged(tag));
    const [client, other] = [remoting(1), remoting(2)];
    const pull = (from: typeof client, subVersion: number, expressionType = "TAG", offset = 0) =>
      pullFrom(from, "beats", offset, {
        group: "Beats",
        filter: null,
        waitMs: 15_000,
        fields: { subVersion, expressionType },
      });
    assert.equal((await pull(client, 0)).code, ResponseCode.SUBSCRIPTION_NOT_EXIST);
    await subscribe(client, "Beats", { topic: "beats", subString: "A", subVersion: 5 });
    await scenario.sleep(500);
    for (const from of [client, other]) assert.deepEqual((await pull(from, 5)).bodies, ["A"]);
    assert.deepEqual((await pull(client, 6)).bodies, ["A", "B"], "the client checks tags itself");
    assert.equal((await pull(client, 6, "SQL92")).code, ResponseCode.SUBSCRIPTION_NOT_LATEST);

    const waiting = pull(client, 5, "TAG", 2);
    await subscribe(client, "Beats", { topic: "beats", subString: "B", subVersion: 7 });
    await topic.send("B", tagged("B"));
    assert.deepEqual(outcomeOf(await waiting), [PULL_RETRY_IMMEDIATELY, 2, []]);
    assert.deepEqual((await pull(client, 7, "TAG", 2)).bodies, ["B"]);
  },
);

sceneTest("a pull stores the offset that it carries, unless it is moved", async ({ filled, remoting }) => {
  await filled("stored", numbers(10));
  const client = remoting();
  await subscribe(client, "Stored", { topic: "stored" });
  await pullFrom(client, "stored", 8, { group: "Stored", commitOffset: 7 });
  await pullFrom(client, "stored", 50, { group: "Stored", commitOffset: 9 });
  const queue = { consumerGroup: "Stored", topic: "stored", queueId: 0 };
  assert.equal((await client.request(RequestCode.QUERY_CONSUMER_OFFSET, queue)).fields["offset"], "7");
});

sceneTest(
  "a lookup finds the first offset, the end, and the exact message of a time within a batch",
  async ({ scenario, filled, remoting }) => {
    const { topic, follower } = await filled("times");
    const client = remoting(follower);
    const ask = async (code: number, more = {}) =>
      Number(Object.values((await client.request(code, { topic: "times", queueId: 0, ...more })).fields)[0]);
    const search = (timestamp: number | bigint, boundaryType = "LOWER") => ask(29, { timestamp, boundaryType });
    assert.deepEqual([await ask(31), await ask(30), await ask(32), await search(5)], [0, 0, -1, 0]);
    const nowMs = scenario.nowMs;
    await Promise.all([0, 10, 20, 20, 30].map((ms) => topic.send("x", { timestampMs: nowMs + ms })));
    await topic.trim(0, 1);
    assert.deepEqual([await ask(31), await ask(30), await ask(32)], [1, 5, nowMs + 10]);
    const times = [-1, nowMs + 11, nowMs + 20, nowMs + 31, 2n ** 63n - 1n];
    assert.deepEqual(await Promise.all(times.map((ms) => search(ms))), [1, 2, 2, 5, 5]);
    assert.deepEqual(await Promise.all(times.map((ms) => search(ms, "UPPER"))), [1, 1, 3, 4, 4]);
    assert.equal((await client.request(30, { topic: "missing", queueId: 0 })).code, ResponseCode.TOPIC_NOT_EXIST);
  },
);

sceneTest(
  "a waiting pull and a lookup outlast the leader, and a consumer continues at any broker",
  async ({ scenario, filled, remoting }) => {
    const { topic, leader, follower } = await filled("failover", numbers(40));
    const [atLeader, client] = [remoting(leader), remoting(follower)];
    assert.equal((await pullFrom(atLeader, "failover", 0)).next, 32);
    const waiting = pullFrom(client, "failover", 40, { waitMs: 20_000 });
    await scenario.sleep(100);
    scenario.brokers[leader - 1]?.process?.die();
    const end = client.request(RequestCode.GET_MAX_OFFSET, { topic: "failover", queueId: 0 });
    assert.equal((await end).fields["offset"], "40");
    await topic.send("40");
    assert.deepEqual((await waiting).bodies, ["40"]);
    assert.deepEqual((await pullFrom(client, "failover", 32)).bodies.slice(0, 8), numbers(8, 32));
  },
);

sceneTest("a leader that is cut off moves no consumer that is ahead of it", async ({ scenario, filled, remoting }) => {
  const { leader, follower } = await filled("stale", numbers(3));
  const names = scenario.brokers.map(({ machine }) => machine.name);
  scenario.network.faults.partition(names.splice(leader - 1, 1), names);
  const early = pullFrom(remoting(leader), "stale", 4);
  const writer = remoting(follower);
  await scenario.until(async () => (await writer.send("stale", "3")).code === SUCCESS);
  const late = pullFrom(remoting(leader), "stale", 4);
  for (const { code } of await Promise.all([early, late])) assert.equal(code, ResponseCode.SERVICE_NOT_AVAILABLE);
});

test("a failed message behind an open transaction is not called gone, because a new leader may lack the outcome", () =>
  runGroupScenario(async ({ scenario, process, topic, controller, consumer }) => {
    const { client } = consumer("a");
    await topic.send(0, { partition: 0 });
    await subscribe(client, "Billing", { topic: topic.name, subString: "*" });
    const [message] = (await pullFrom(client, topic.name, 0, { group: "Billing" })).messages;
    const channel = scenario.network.portsOf(process).dial(controller.address, {});
    await channel.ready(process.clock.wallMs() + 1_000);
    const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {});
    const records = [{ value: Buffer.from("1") }];
    await callUnary(channel, produceService.Append, {
      topic: topic.name,
      partition: 0,
      records,
      producerId,
      transactional: true,
    });
    await topic.send(2, { partition: 0 });
    const { remark } = await sendBack(client, "Billing", message, { offset: (message?.position ?? 0n) + 2n });
    assert.match(remark, /offset 2 of jobs\/0 lies behind an open transaction; try again/);
  }));
