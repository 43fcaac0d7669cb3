/**
 * Runs the commands of "Move from RabbitMQ" in docs/move-in/rabbitmq.md. Only the address and the queue's name are
 * replaced.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type Channel, type ChannelModel, type ConsumeMessage, connect, type Options } from "amqplib";
import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { NO_PROFILES, QUIRE } from "../support/run-quire.ts";
import { RabbitmqNode } from "./rabbitmq/rabbitmq-node.ts";
import { sourceOf } from "./source-of.ts";
import { stageTest } from "./stage.ts";

const MANUAL = readFileSync(sourceOf("../../docs/move-in/rabbitmq.md"), "utf8");
const blockWith = (text: string): string =>
  MANUAL.matchAll(/^```sh\n(.*?)^```/gms).find(([block]) => block.includes(text))?.[1] ??
  assert.fail(`the manual has no commands with ${text}`);

const PREFETCH = Number(/"src-prefetch-count": (\d+)/.exec(MANUAL)?.[1]);
const KILLS = 3;
const MESSAGES = 2_000;
const BODY_BYTES = 1_000;
/** A shovel sends this much before each kill. It is less than a quarter of its backlog. */
const STEP_BYTES = (MESSAGES * BODY_BYTES) / (KILLS + 1);

/** The arguments of each queue, and the priorities that its messages have in turn. */
const QUEUES = [
  { queue: "plain", args: { "x-queue-type": "classic" }, priorities: [0] },
  { queue: "ranked", args: { "x-queue-type": "classic", "x-max-priority": 20 }, priorities: [11, 0, 20, 12] },
  { queue: "replicated", args: { "x-queue-type": "quorum" }, priorities: [0, 9] },
];

const propertiesOf = (number: number, priorities: readonly number[]) =>
  ({
    contentType: "text/plain",
    contentEncoding: "identity",
    headers: { number, text: "größe", flag: true, ratio: 0.5, bytes: Buffer.of(0, 255), nested: { list: [1, "two"] } },
    deliveryMode: 2,
    priority: priorities[number % priorities.length] ?? 0,
    correlationId: `correlation-${number}`,
    replyTo: "replies",
    expiration: "3600000",
    messageId: String(number),
    timestamp: 1_700_000_000 + number,
    type: "order",
    appId: "shop",
  }) satisfies Options.Publish;
const bodyOf = (number: number): Buffer => Buffer.alloc(BODY_BYTES, `${number} `);
const NUMBERS = Array.from({ length: MESSAGES }, (_, number) => number);

async function withConnection(url: string, use: (connection: ChannelModel) => Promise<void>): Promise<void> {
  const connection = await connect(url);
  await use(connection).finally(() => connection.close());
}

async function fill(connection: ChannelModel): Promise<void> {
  const channel = await connection.createConfirmChannel();
  for (const { queue, args, priorities } of QUEUES) {
    await channel.assertQueue(queue, { arguments: args });
    await channel.bindQueue(queue, "amq.direct", `to-${queue}`);
    for (const number of NUMBERS)
      channel.publish("amq.direct", `to-${queue}`, bodyOf(number), propertiesOf(number, priorities));
  }
  await channel.waitForConfirms();
}

async function drain(channel: Channel, queue: string): Promise<ConsumeMessage[]> {
  const { messageCount } = await channel.checkQueue(queue);
  assert.ok(messageCount >= MESSAGES, `${queue} has ${messageCount} messages`);
  const messages: ConsumeMessage[] = [];
  return new Promise((resolve, reject) => {
    const take = (message: ConsumeMessage | null) =>
      message !== null && messages.push(message) === messageCount && resolve(messages);
    channel.consume(queue, take, { noAck: true }).catch(reject);
  });
}

function assertMoved(messages: readonly ConsumeMessage[], { queue, priorities }: (typeof QUEUES)[number]): void {
  const numbers = messages.map(({ properties }) => Number(properties.messageId));
  const priorityOf = (number: number): number => propertiesOf(number, priorities).priority;
  const ordered = [...NUMBERS].sort((a, b) => priorityOf(b) - priorityOf(a));
  assert.deepEqual([...new Set(numbers)], ordered, `the first copies in ${queue} are complete and in order`);
  assert.ok(messages.length <= MESSAGES + KILLS * PREFETCH, "a kill repeats at most the prefetch count");
  for (const { content, fields, properties } of messages) {
    const number = Number(properties.messageId);
    const { "x-delivery-count": _, ...headers } = properties.headers ?? {};
    const expected = { ...propertiesOf(number, priorities), userId: undefined, clusterId: undefined };
    assert.deepEqual([content, { ...properties, headers }], [bodyOf(number), expected]);
    assert.deepEqual([fields.exchange, fields.routingKey, fields.redelivered], ["", queue, false]);
  }
}

stageTest(
  "the manual's commands move a backlog in order and unchanged, while each broker is killed",
  async (stage) => {
    await using rabbitmq = await RabbitmqNode.start(CLIENT_FOLDER);
    const env = { ...rabbitmq.env, ...NO_PROFILES, QUIRE_BROKERS: stage.quireBrokers, QUIRE_ALLOW_PLAINTEXT: "true" };
    const prelude = `quire() { "${process.execPath}" "${QUIRE}" "$@"; }\n`;
    const run = (commands: string): Promise<string> =>
      stage.start("commands", ["sh", "-ec", prelude + commands], { cwd: stage.folder, env }).finish();
    await withConnection(`amqp://${rabbitmq.address}`, fill);
    await run(blockWith("export_definitions"));
    await run(blockWith("enable rabbitmq_shovel"));

    const shovels = await Promise.all(QUEUES.map(async ({ queue }) => ({ queue, ...(await stage.balancerFrom(1)) })));
    const runForEach = (commands: string): Promise<unknown> =>
      Promise.all(
        shovels.map(({ queue, proxy }) =>
          run(commands.replaceAll("orders", queue).replace("quire.example:5672", proxy.address)),
        ),
      );
    try {
      // The balancers hold each shovel in the middle of its backlog, and lose its last confirms, until the kill.
      await stage.killInTurn(new Set(QUEUES.map(({ queue }) => queue)), async (killed) => {
        for (const { proxy } of shovels) {
          proxy.drop();
          proxy.restore();
        }
        if (killed === KILLS) return;
        let held = 0;
        for (const { proxy } of shovels)
          void proxy.passOnly(STEP_BYTES).then(() => {
            proxy.loseAnswers();
            held++;
          });
        if (killed === undefined) await runForEach(blockWith("set_parameter shovel"));
        await stage.until("each shovel has sent a part of its backlog", () => held === shovels.length);
      });
      await stage.until(
        "RabbitMQ's queues are empty",
        async () => (await run("rabbitmqctl list_queues name messages")).match(/\t0$/gm)?.length === QUEUES.length,
      );
      await runForEach(blockWith("clear_parameter shovel"));
    } finally {
      await Promise.all(shovels.map(({ proxy }) => proxy.close()));
    }
    await withConnection(stage.urlOf(1), async (connection) => {
      for (const spec of QUEUES) assertMoved(await drain(await connection.createChannel(), spec.queue), spec);
    });
  },
  "none",
  ["--auth-allow-plaintext", "true"],
);
