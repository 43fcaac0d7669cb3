/**
 * Changes valid requests of every method of RocketMQ, in their fields or in their bytes, and sends them to a cluster.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { status as GrpcStatus, type ServiceError } from "@grpc/grpc-js";
import {
  ClientType,
  Encoding,
  FilterType,
  MessageType,
  type MessagingService,
  messagingService,
  protoTimeOf,
  type Status,
} from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { drawFrom, mutate } from "../../../fuzz/mutator.ts";
import { seeds } from "../../../fuzz/seeds.ts";
import { codeOf, type RawClient } from "../support/raw-client.ts";
import { startRocketmqCluster } from "../support/rocketmq-cluster.ts";
import { changed } from "./changed.ts";

const CASES_PER_EXAMPLE = 25;

type Name = keyof MessagingService;

const [topic, group] = [
  { name: "t", resourceNamespace: "" },
  { name: "g", resourceNamespace: "" },
];
const time = (seconds: number) => ({ seconds, nanos: 0 });
const receive = {
  group,
  messageQueue: { topic, id: -1 },
  batchSize: 1,
  invisibleDuration: time(600),
  longPollingTimeout: time(1),
  autoRenew: false,
};
const send = (properties: object, body = Buffer.from("body")) => ({
  messages: [{ topic, body, userProperties: { n: "1" }, systemProperties: { messageId: "M1", ...properties } }],
});

/** The handles in the examples are real, so that a changed request gets past the first checks. */
async function examplesFor(client: RawClient, nowMs: number): Promise<Record<Name, object[]>> {
  const sends = [
    send({ messageType: MessageType.DELAY, deliveryTimestamp: protoTimeOf(nowMs + 3_600_000) }),
    send({ messageType: MessageType.TRANSACTION, orphanedTransactionRecoveryDuration: time(5) }),
    send({ messageType: MessageType.FIFO, messageGroup: "key" }),
    send({ messageType: MessageType.PRIORITY, priority: 1 }),
    send({
      tag: "A",
      keys: ["k"],
      bornTimestamp: protoTimeOf(nowMs),
      bornHost: "host",
      traceContext: "trace",
      queueId: 0,
    }),
    send({ bodyEncoding: Encoding.GZIP }, gzipSync("body")),
  ];
  const [delayed, half] = await Promise.all(
    sends.map(async (request) => (await client.ok("SendMessage", request)).entries[0]),
  );
  const take = async () => ({
    messageId: "M1",
    receiptHandle:
      (await client.receive(receive)).messages[0]?.systemProperties?.receiptHandle ?? assert.fail("a message arrives"),
  });
  const endpoints = { scheme: 3, addresses: [{ host: "broker-1.invalid", port: 8081 }] };
  const expression = { type: FilterType.SQL, expression: "n BETWEEN 0 AND 3 OR TAGS IN ('A')" };
  const backoffPolicy = { maxAttempts: 3, exponentialBackoff: { initial: time(1), max: time(2), multiplier: 2 } };
  return {
    QueryRoute: [{ topic, endpoints }],
    QueryAssignment: [{ topic, group, endpoints }],
    SendMessage: sends,
    RecallMessage: [{ topic, recallHandle: delayed?.recallHandle }],
    EndTransaction: [{ topic, messageId: "M1", transactionId: half?.transactionId, resolution: 1, source: 1 }],
    ChangeInvisibleDuration: [{ topic, group, ...(await take()), invisibleDuration: time(600), suspend: false }],
    AckMessage: [{ topic, group, entries: [await take()] }],
    ForwardMessageToDeadLetterQueue: [{ topic, group, ...(await take()), deliveryAttempt: 1, maxDeliveryAttempts: 1 }],
    ReceiveMessage: [
      { ...receive, batchSize: 32, autoRenew: true, attemptId: "attempt" },
      { ...receive, group: { name: "filtered" }, filterExpression: expression },
    ],
    Telemetry: [
      { settings: { clientType: ClientType.PRODUCER, backoffPolicy, publishing: { topics: [topic] } } },
      {
        settings: {
          clientType: ClientType.PUSH_CONSUMER,
          subscription: { group, subscriptions: [{ topic, expression }], longPollingTimeout: time(1) },
        },
      },
    ],
    Heartbeat: [{ group, clientType: ClientType.PUSH_CONSUMER }],
    NotifyClientTermination: [{ group }],
    PullMessage: [{ group }],
    GetOffset: [{ group }],
    UpdateOffset: [{ group }],
    QueryOffset: [{ messageQueue: { topic } }],
    SyncLiteSubscription: [{ group }],
  };
}

/** Returns all statuses in the responses. On the wire, every kind of call is a bidirectional stream. */
function exchange({ channel, metadata }: RawClient, name: Name, request: Buffer): Promise<Status[]> {
  const { path, responseDeserialize } = messagingService[name];
  const stream = channel.makeBidiStreamRequest<Buffer, object>(path, (bytes) => bytes, responseDeserialize, metadata);
  const statuses: Status[] = [];
  stream.on("data", (response) =>
    statuses.push(...[response, ...(response.entries ?? [])].flatMap(({ status }) => status ?? [])),
  );
  stream.write(request);
  stream.end();
  return new Promise((resolve, reject) => {
    stream.on("end", () => resolve(statuses));
    stream.on("error", (error: ServiceError) =>
      name === "Telemetry" && error.code !== GrpcStatus.INTERNAL ? resolve(statuses) : reject(error),
    );
  });
}

for (const seed of seeds) {
  test(`seed ${seed}: a bad request to any method gets a status with a short message, and never an internal error`, async () => {
    await using mq = await startRocketmqCluster({ seed });
    await mq.quire.topic(topic.name).create({ partitions: 2 });
    const [client, draw] = [mq.raw(), drawFrom(seed)];
    const attempt = async (name: Name, example: object): Promise<void> => {
      const encode = messagingService[name].requestSerialize as (request: unknown) => Buffer;
      const request = draw(5) === 0 ? mutate([encode(example)], draw) : encode(changed(example, draw));
      const statuses = await exchange(client, name, request);
      const about = `${name} ${request.toString("hex", 0, 200)}`;
      assert.ok(statuses.length > 0 || name === "Telemetry", about);
      for (const status of statuses) {
        assert.doesNotMatch(codeOf({ status }), /INTERNAL|UNSPECIFIED|no status/, `${about}: ${status.message}`);
        assert.match(status.message, /^.{2,2000}$/s, about);
      }
    };
    for (const [name, examples] of Object.entries(await examplesFor(client, mq.cluster.clock.now()))) {
      const attempts = Promise.all(
        examples.flatMap((example) => Array.from({ length: CASES_PER_EXAMPLE }, () => attempt(name as Name, example))),
      );
      const hasEnded = attempts.then(
        () => true,
        () => true,
      );
      await mq.until(`the calls of ${name} end`, () => Promise.race([hasEnded, false]));
      await attempts;
    }
    await client.ok("SendMessage", send({}));
  });
}
