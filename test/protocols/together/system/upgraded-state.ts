/**
 * State of every kind that a cluster must keep through an upgrade. Round 0 leaves it, and each further round uses it
 * and adds its number.
 */
import assert from "node:assert/strict";
import { type ConfirmChannel, connect as connectAmqp } from "amqplib";
import kafkajs from "kafkajs";
import { connectAsync, type IClientOptions, type MqttClient, connect as mqttClient } from "mqtt";
import type { connect, Quire, Topic } from "quiremq";
import { DescribeConfigsClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/describe-configs.ts";
import { IncrementalAlterConfigsClient } from "../../../../src/protocols/kafka/tools/wire-client/generated/incremental-alter-configs.ts";
import { KafkaConnection } from "../../../../src/protocols/kafka/tools/wire-client/kafka-connection.ts";
import { until, WAIT_MS_MAX } from "../../../support/until.ts";
import { untilQueue } from "../../../system/queue-workload.ts";

/** A client, and the addresses of one running broker. */
export interface Site extends Readonly<Record<"grpc" | "amqp" | "mqtt" | "kafka", string>> {
  readonly quire: Quire;
  /** Of the same release as `quire`. */
  readonly connect: typeof connect;
}

interface Kind {
  leave(site: Site): Promise<void>;
  use(site: Site, round: number): Promise<void>;
  /** Calls that are made only once. */
  change?(site: Site): Promise<void>;
  /** Uses the state up. `rounds` has the numbers of all rounds that it went through. */
  check(site: Site, rounds: readonly number[]): Promise<void>;
}

/** A busy machine must not fail a call. */
export const CLIENT_OPTIONS = {
  allowPlaintext: true,
  connectTimeoutMs: WAIT_MS_MAX,
  requestTimeoutMs: WAIT_MS_MAX,
  adminTimeoutMs: WAIT_MS_MAX,
  deliveryTimeoutMs: WAIT_MS_MAX,
};

const HOUR_MS = 3_600_000;
export const USER = { user: "ada", password: "a password of some length" };

async function valuesOf<Value>(topic: Topic<Value>): Promise<unknown[]> {
  const values: unknown[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value);
  return values;
}

/** AMQP, MQTT and Kafka clients must retry while leaders move, so their messages may arrive twice. */
async function retried<Result>(work: () => Promise<Result>): Promise<Result> {
  let outcome: PromiseSettledResult<Result> | undefined;
  const succeeds = async (): Promise<boolean> => {
    [outcome] = await Promise.allSettled([work()]);
    return outcome.status === "fulfilled";
  };
  await until(succeeds).catch(() => {});
  if (outcome?.status !== "fulfilled") throw outcome?.reason;
  return outcome.value;
}

const distinct = <Item>(items: readonly Item[]): Item[] => [...new Set(items)];

const transactions: Kind = {
  async leave({ quire }) {
    await quire.topic("ledger").create({ partitions: 1 });
  },
  async use({ quire }, round) {
    const ledger = quire.topic("ledger");
    const aborted = quire.transaction(async (tx) => {
      await tx.send(ledger, -1);
      throw new Error("on purpose");
    });
    await assert.rejects(aborted, /on purpose/);
    await quire.transaction((tx) => tx.send(ledger, round));
  },
  async check({ quire }, rounds) {
    assert.deepEqual(await valuesOf(quire.topic("ledger")), rounds);
  },
};

const jobs: Kind = {
  async leave({ quire }) {
    const mail = quire.topic<string>("mail");
    await mail.create({ partitions: 1 });
    for (const value of ["done", "dead", "postponed"]) await mail.send(value, { jobId: value });
    await mail.send("unique", { jobId: "unique", unique: true, delayMs: HOUR_MS });
    await mail.schedule("yearly", "greeting", { cron: "0 0 29 2 *" });
    await using _worker = await mail.work("mailer", (value, job) =>
      value === "dead" ? job.deadLetter("on purpose") : value === "postponed" ? job.retryAfter(HOUR_MS) : undefined,
    );
    await untilQueue(
      mail.queue("mailer"),
      (queue) => queue.dead + queue.retrying + queue.totals.done === 3 && queue.unwrittenDeadLetters === 0,
    );
  },
  async use({ quire }, round) {
    const mail = quire.topic<string>("mail");
    assert.equal((await mail.send("again", { jobId: "unique", unique: true })).duplicateOf, 3);
    assert.ok(
      await mail.queue("mailer").reschedule(await mail.send(`${round}`, { jobId: `${round}` }), { delayMs: HOUR_MS }),
    );
  },
  async check({ quire }, rounds) {
    const queue = quire.topic("mail").queue("mailer");
    await untilQueue(queue, ({ dead, delayed }) => dead === 1 && delayed === 1 + rounds.length);
    assert.equal((await quire.schedules({ topic: "mail" })).map(({ name }) => name).join(), "yearly");
    const ran: string[] = [];
    for (const id of ["postponed", "unique", ...rounds.map(String)]) await queue.promote(id);
    await queue.retryDead("all");
    await using _worker = await quire.topic<string>("mail").work("mailer", (value) => void ran.push(value));
    await untilQueue(
      queue,
      ({ waiting, running, retrying, delayed, dead }) => waiting + running + retrying + delayed + dead === 0,
    );
    assert.deepEqual(distinct(ran).sort(), [...rounds.map(String), "dead", "postponed", "unique"]);
  },
};

const flows: Kind = {
  async leave({ quire }) {
    for (const name of ["reports", "queries", "reviews"]) await quire.topic(name).create({ partitions: 1 });
    for (const name of ["reports", "queries", "reviews"]) await quire.topic(name).queue("run").create();
  },
  async use({ quire }, value) {
    const [reports, queries, reviews] = [quire.topic("reports"), quire.topic("queries"), quire.topic("reviews")];
    await quire.sendFlow({
      topic: reports,
      group: "run",
      value,
      children: [queries, reviews].map((topic) => ({ topic, group: "run", value })),
    });
    await using _worker = await queries.work("run", (round) => `query ${round}`);
    await untilQueue(queries.queue("run"), ({ totals }) => totals.done === value + 1);
  },
  async check({ quire }, rounds) {
    const results = new Map<unknown, string>();
    await using _children = await quire.topic("reviews").work("run", (round) => `review ${round}`);
    await using _parents = await quire.topic("reports").work("run", async (round, job) => {
      results.set(round, (await job.children()).map(({ result }) => result).join());
    });
    await until(() => results.size === rounds.length, "all parents have run");
    assert.deepEqual(results, new Map(rounds.map((round) => [round, `query ${round},review ${round}`])));
  },
};

const users: Kind = {
  async leave({ quire }) {
    await quire.topic("notes").create({ partitions: 1 });
    await quire.security.createUser(USER.user, { password: USER.password });
    await quire.security.changeRules({
      add: [{ principal: `user:${USER.user}`, operation: "all", resource: "topic", name: "notes*" }],
    });
  },
  async use({ grpc, connect }, round) {
    await using ada = await connect({ brokers: [grpc], ...CLIENT_OPTIONS, ...USER });
    await ada.topic("notes").send(round);
  },
  async change({ grpc, connect }) {
    await using ada = await connect({ brokers: [grpc], ...CLIENT_OPTIONS, ...USER });
    await ada.topic("notes").schedule("yearly", -1, { cron: "0 0 29 2 *" });
  },
  async check({ grpc, connect }, rounds) {
    await using ada = await connect({ brokers: [grpc], ...CLIENT_OPTIONS, ...USER });
    assert.deepEqual(await valuesOf(ada.topic("notes")), rounds);
    await assert.rejects(ada.topic("other").create(), { reason: "PERMISSION_DENIED" });
  },
};

const withChannel = <Result>({ amqp }: Site, work: (channel: ConfirmChannel) => Promise<Result>): Promise<Result> =>
  retried(async () => {
    const connection = (await connectAmqp(`amqp://${amqp}`, { noDelay: true })).on("error", () => {});
    try {
      return await work((await connection.createConfirmChannel()).on("error", () => {}));
    } finally {
      await connection.close().catch(() => {});
    }
  });

const setTtl = ({ quire }: Site, ttlMs: number): Promise<void> =>
  quire.amqp().declare("policy", {
    name: "limits",
    pattern: "^orders$",
    definition: { "message-ttl": ttlMs, "dead-letter-exchange": "failed" },
  });

const amqp: Kind = {
  async leave(site) {
    await withChannel(site, async (channel) => {
      await channel.assertExchange("shop", "topic");
      await channel.assertExchange("failed", "fanout");
      for (const name of ["orders", "letters"]) await channel.assertQueue(name);
      await channel.bindQueue("orders", "shop", "order.*");
      await channel.bindQueue("letters", "failed", "");
      await channel.assertQueue("expiring", { messageTtl: 1, deadLetterExchange: "failed" });
      await channel.assertQueue("passing", { deadLetterExchange: "failed" });
    });
    await setTtl(site, HOUR_MS);
  },
  async change(site) {
    await setTtl(site, 2 * HOUR_MS);
    await withChannel(site, (channel) => channel.deleteQueue("passing", { ifEmpty: true }));
  },
  async use(site, round) {
    await withChannel(site, async (channel) => {
      channel.publish("shop", "order.new", Buffer.from(`order ${round}`));
      channel.sendToQueue("expiring", Buffer.from(`expired ${round}`));
      await channel.waitForConfirms();
      await until(async () => (await channel.checkQueue("letters")).messageCount > round, "the message has expired");
    });
  },
  async check(site, rounds) {
    const letters = new Set<string>();
    await withChannel(site, async (channel) => {
      channel.publish("shop", "order.new", Buffer.from("last"));
      await channel.waitForConfirms();
      await channel.consume("orders", (message) => message && channel.reject(message, false));
      await channel.consume("letters", (message) => letters.add(`${message?.content}`));
      await until(() => letters.has("last"), "the rejected messages are dead letters");
    });
    assert.deepEqual(letters, new Set([...rounds.flatMap((round) => [`order ${round}`, `expired ${round}`]), "last"]));
  },
};

const SESSION = { clientId: "display", clean: false, properties: { sessionExpiryInterval: 3_600 } };

const withMqtt = (
  { mqtt }: Site,
  options: IClientOptions,
  work: (client: MqttClient) => Promise<unknown>,
): Promise<void> =>
  retried(async () => {
    const client = await connectAsync(`mqtt://${mqtt}`, { protocolVersion: 5, reconnectPeriod: 0, ...options }, false);
    const closed = new Promise((_, reject) =>
      client.on("error", reject).on("close", () => reject(new Error("the connection has closed"))),
    );
    await Promise.race([work(client), closed]).finally(() => client.endAsync(true));
  });

const mqtt: Kind = {
  leave: (site) => withMqtt(site, SESSION, (client) => client.subscribeAsync("house/#", { qos: 1 })),
  use: (site, round) =>
    withMqtt(site, {}, (client) =>
      client.publishAsync(`house/${round}`, `${round}`, {
        qos: 1,
        retain: true,
        properties: { messageExpiryInterval: 3_600 },
      }),
    ),
  async check(site, rounds) {
    const { items } = await site.quire.mqtt().retained();
    assert.deepEqual(
      items.flatMap(({ name }) => (name.startsWith("house/") ? name : [])).sort(),
      rounds.map((round) => `house/${round}`),
    );
    const received = new Set<number>();
    const client = mqttClient(`mqtt://${site.mqtt}`, { protocolVersion: 5, reconnectPeriod: 100, ...SESSION });
    client.on("error", () => {}).on("message", (_name, payload) => received.add(Number(payload)));
    await until(() => received.size === rounds.length, "the session has got its backlog").finally(() =>
      client.endAsync(true),
    );
    assert.deepEqual(received, new Set(rounds));
  },
};

const SHARE_GROUP = { resourceType: 32, resourceName: "sharers" };
const LIMIT = "share.delivery.count.limit";

const kafka: Kind = {
  async leave({ quire, kafka }) {
    await quire.topic("clicks").create({ partitions: 1 });
    await retried(async () => {
      using connection = await KafkaConnection.open(kafka);
      const resources = [{ ...SHARE_GROUP, configs: [{ name: LIMIT, value: "7", configOperation: 0 }] }];
      assert.equal((await connection.send(IncrementalAlterConfigsClient, 1, { resources })).responses[0]?.errorCode, 0);
    });
  },
  async use({ quire }, round) {
    await quire.topic("clicks").send(round);
    await retried(() =>
      quire.groups().reset("counter", { topics: ["clicks"], to: { offset: round + 1 }, kafka: true }),
    );
  },
  async check({ kafka }, rounds) {
    const admin = new kafkajs.Kafka({
      brokers: [kafka],
      connectionTimeout: WAIT_MS_MAX,
      logLevel: kafkajs.logLevel.NOTHING,
    }).admin();
    const offsets = await retried(() => admin.fetchOffsets({ groupId: "counter", topics: ["clicks"] })).finally(() =>
      admin.disconnect(),
    );
    assert.equal(offsets[0]?.partitions[0]?.offset, `${rounds.length}`);
    using connection = await KafkaConnection.open(kafka, { timeoutMs: WAIT_MS_MAX });
    const { results } = await connection.send(DescribeConfigsClient, 4, {
      resources: [{ ...SHARE_GROUP, configurationKeys: [LIMIT] }],
    });
    assert.equal(results[0]?.configs[0]?.value, "7");
  },
};

const tiers: Kind = {
  async leave({ quire }) {
    await quire.topic("history").create({ partitions: 1, settings: { localRetentionMs: 1_000, segmentAgeMs: 1_000 } });
    await quire.topic("history").queue("run").create();
  },
  async use({ quire }, round) {
    const history = quire.topic("history");
    await history.queue("run").cancel(await history.send(round));
    const [{ topicId }, store] = await Promise.all([history.describe(), quire.storeCalls()]);
    await retried(async () =>
      assert.equal((await store.attach({ topicId, validateOnly: true })).partitions[0]?.endOffset, round + 1),
    );
  },
  async check({ quire }, rounds) {
    assert.deepEqual(await valuesOf(quire.topic("history")), rounds);
    await untilQueue(quire.topic("history").queue("run"), ({ waiting }) => waiting === 0);
  },
};

/** Waits for all kinds, so that none is still at work when a failed test stops its cluster. */
export async function forEachKind(work: (kind: Kind) => Promise<void> | undefined): Promise<void> {
  const kinds = Object.entries({ transactions, jobs, flows, users, amqp, mqtt, kafka, tiers });
  const failures: string[] = [];
  await Promise.all(
    kinds.map(([name, kind]) => work(kind)?.catch((error: Error) => failures.push(`${name}: ${error.stack}`))),
  );
  assert.equal(failures.join("\n"), "");
}
