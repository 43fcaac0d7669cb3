import assert from "node:assert/strict";
import { systemClock } from "../../../src/base/system-ports.ts";
import { type Message, MessageType, TransactionResolution } from "../../../src/protocols/rocketmq/listener/messages.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { GroupConsumer } from "../../protocols/rocketmq/support/group-consumer.ts";
import { sortedValues } from "../../protocols/rocketmq/support/half-producer.ts";
import { codeOf, RawClient } from "../../protocols/rocketmq/support/raw-client.ts";
import { pullMessages, remotingOverTcp } from "../../protocols/rocketmq/support/remoting-pulls.ts";
import { until, WAIT_MS_MAX } from "../../support/until.ts";
import { HOUR_MS, type Kind, type Site } from "./kind.ts";

const CALL = { timeoutMs: WAIT_MS_MAX };

/** Repeats a request while its partition has no leader. */
async function repeated<Response extends Parameters<typeof codeOf>[0]>(
  call: () => Promise<Response>,
): Promise<Response> {
  let response: Response | undefined;
  await until(async () => {
    response = await call();
    return codeOf(response) !== "HA_NOT_AVAILABLE";
  });
  return response as Response;
}

export function rocketmqClient({ rocketmq }: Site, headers: Readonly<Record<string, string>> = {}) {
  const raw = new RawClient(dial(rocketmq, {}), systemClock, { headers });
  return {
    raw,
    /** Returns the name of the response's code. */
    async send(name: string, body: string): Promise<string> {
      const systemProperties = {
        messageId: body.replaceAll(" ", "-"),
        messageType: MessageType.NORMAL,
        tag: "express",
      };
      const message = { topic: { name }, body: Buffer.from(body), systemProperties, userProperties: { floor: "2" } };
      return codeOf(await repeated(() => raw.call("SendMessage", { messages: [message] }, CALL)));
    },
    /** Returns the transaction id. */
    async sendHalf(name: string, value: number): Promise<string> {
      const systemProperties = { messageId: `half-${value}`, messageType: MessageType.TRANSACTION };
      const message = { topic: { name }, body: Buffer.from(String(value)), systemProperties };
      const response = await repeated(() => raw.call("SendMessage", { messages: [message] }, CALL));
      return response.entries[0]?.transactionId || assert.fail(codeOf(response));
    },
    async decide(name: string, transactionId: string, outcome: keyof typeof TransactionResolution): Promise<void> {
      const request = { topic: { name }, transactionId, resolution: TransactionResolution[outcome] };
      assert.equal(codeOf(await repeated(() => raw.call("EndTransaction", request, CALL))), "OK");
    },
    async receive(name: string, group: string, count: number): Promise<Message[]> {
      const messages: Message[] = [];
      const request = {
        group: { name: group },
        messageQueue: { topic: { name } },
        batchSize: 32,
        invisibleDuration: { seconds: 600 },
        longPollingTimeout: { seconds: 1 },
      };
      await until(async () => messages.push(...(await raw.receive(request, CALL)).messages) >= count);
      return messages;
    },
    [Symbol.dispose]: () => raw.close(),
  };
}

/** A consumer group of the gRPC protocol that has acknowledged its first message. */
export const rocketmq: Kind<number> = {
  level: 9,
  async prepare(site) {
    await site.quire.topic("parcels").create({ partitions: 1 });
    await site.quire.topic("parcels").queue("Couriers").create();
    using client = rocketmqClient(site);
    assert.equal(await client.send("parcels", "acknowledged"), "OK");
    const [message] = await client.receive("parcels", "Couriers", 1);
    const { messageId, receiptHandle } = message?.systemProperties ?? assert.fail();
    const entries = [{ messageId, receiptHandle }];
    await client.raw.ok("AckMessage", { group: { name: "Couriers" }, topic: { name: "parcels" }, entries }, CALL);
  },
  async write(site) {
    using client = rocketmqClient(site);
    assert.equal(await client.send("parcels", `parcel ${site.round}`), "OK");
    return site.round;
  },
  async check(site, rounds) {
    using client = rocketmqClient(site);
    const messages = await client.receive("parcels", "Couriers", rounds.length);
    assert.deepEqual(
      messages.map(({ body, systemProperties: system, userProperties }) =>
        [Buffer.from(body), system?.messageId, system?.tag, userProperties["floor"]].join(),
      ),
      rounds.map((round) => `parcel ${round},parcel-${round},express,2`),
    );
  },
};

/** Half messages that were committed, were rolled back, and are undecided. The value of the last is the round. */
export const halfMessages: Kind<{ round: number; transactionId: string }> = {
  level: 9,
  prepare: ({ quire }) => quire.topic("bookings").create({ partitions: 1 }),
  async write(site) {
    const { round } = site;
    using client = rocketmqClient(site);
    await client.decide("bookings", await client.sendHalf("bookings", 100 + round), "COMMIT");
    await client.decide("bookings", await client.sendHalf("bookings", 200 + round), "ROLLBACK");
    return { round, transactionId: await client.sendHalf("bookings", round) };
  },
  async check(site, notes) {
    const { messages } = await site.quire.halfMessages().list("bookings");
    const idsOf = (list: readonly { transactionId: string }[]) => new Set(list.map((each) => each.transactionId));
    assert.deepEqual(idsOf(messages), idsOf(notes));
    using client = rocketmqClient(site);
    for (const { transactionId } of notes) await client.decide("bookings", transactionId, "COMMIT");
    const rounds = notes.map(({ round }) => round);
    assert.deepEqual(await sortedValues(site.quire.topic("bookings")), [
      ...rounds,
      ...rounds.map((round) => 100 + round),
    ]);
  },
};

function remotingConsumer({ remoting }: Site) {
  const consumer = new GroupConsumer(() => remotingOverTcp(remoting), "consumer", { topic: "invoices" });
  return Object.assign(consumer, { [Symbol.dispose]: () => consumer.client.close() });
}

/** The offset of a Remoting group, and delayed messages, which wait in a companion topic. */
export const remoting: Kind<number> = {
  level: 10,
  prepare: ({ quire }) => quire.topic("invoices").create({ partitions: 1 }),
  async write(site) {
    using consumer = remotingConsumer(site);
    const { client } = consumer;
    const later = { properties: { TIMER_DELIVER_MS: String(Date.now() + 24 * HOUR_MS) } };
    assert.equal((await client.send("invoices", "delayed", later)).code, 0);
    const { code, fields } = await client.send("invoices", `invoice ${site.round}`, { properties: { TAGS: "paid" } });
    assert.equal(code, 0);
    await consumer.join();
    await until(async () => (await consumer.commit(0, Number(fields["queueOffset"]))) === 0);
    await consumer.leave();
    return site.round;
  },
  async check(site, rounds) {
    using consumer = remotingConsumer(site);
    await consumer.join();
    assert.equal(await consumer.offset(0), rounds.length - 1);
    const messages = await pullMessages(consumer.client, "invoices", rounds.length, { filter: "paid" });
    assert.deepEqual(
      messages.map(({ body }) => String(body)),
      rounds.map((round) => `invoice ${round}`),
    );
  },
};
