/** The requests with which a Remoting consumer reads and returns messages. */
import assert from "node:assert/strict";
import { connect } from "node:net";
import { RequestCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { type RawFields, RemotingClient } from "./remoting-client.ts";
import { parseMessages, type RawFrame, type RawMessage } from "./remoting-frames.ts";

export const remotingOverTcp = (address = ""): RemotingClient =>
  new RemotingClient(connect({ host: "127.0.0.1", port: Number(address.split(":")[1]), noDelay: true }));

export interface PullOptions {
  readonly group?: string;
  /** Default: the pull does not suspend. */
  readonly waitMs?: number;
  /** Null: the filter of the heartbeat applies. */
  readonly filter?: string | null;
  readonly commitOffset?: number;
  readonly fields?: RawFields;
}

export async function pullFrom(client: RemotingClient, topic: string, offset: number, options: PullOptions = {}) {
  const { group = "G", waitMs, filter = "*", commitOffset } = options;
  const { code, remark, fields, body } = await client.request(RequestCode.PULL_MESSAGE, {
    consumerGroup: group,
    topic,
    queueId: 0,
    queueOffset: offset,
    maxMsgNums: 32,
    sysFlag: (commitOffset === undefined ? 0 : 1) | (waitMs === undefined ? 0 : 2) | (filter === null ? 0 : 4),
    commitOffset: commitOffset ?? 0,
    suspendTimeoutMillis: waitMs ?? 0,
    subscription: filter ?? undefined,
    subVersion: 0,
    expressionType: "TAG",
    ...options.fields,
  });
  const messages = parseMessages(body);
  return {
    code,
    remark,
    next: Number(fields["nextBeginOffset"]),
    range: [Number(fields["minOffset"]), Number(fields["maxOffset"])],
    messages,
    bodies: messages.map((message) => String(message.body)),
  };
}

/** Pulls like a push consumer until it has this many messages. */
export async function pullMessages(client: RemotingClient, topic: string, count: number, options: PullOptions = {}) {
  const all: RawMessage[] = [];
  for (let offset = 0; all.length < count;) {
    const { code, remark, next, messages } = await pullFrom(client, topic, offset, { waitMs: 15_000, ...options });
    assert.ok([0, 19, 20].includes(code), remark);
    all.push(...messages);
    offset = next;
  }
  return all;
}

/** Sends the heartbeat of a push consumer, which also subscribes to its retry topic. */
export function subscribe(client: RemotingClient, group: string, ...subscriptions: object[]): Promise<RawFrame> {
  const all = [{ topic: `%RETRY%${group}` }, ...subscriptions];
  const consumer = {
    groupName: group,
    consumeType: "CONSUME_PASSIVELY",
    messageModel: "CLUSTERING",
    consumeFromWhere: "CONSUME_FROM_FIRST_OFFSET",
    subscriptionDataSet: all.map((given) => ({ subString: "*", expressionType: "TAG", subVersion: 1, ...given })),
  };
  return client.request(RequestCode.HEART_BEAT, {}, { clientID: "consumer", consumerDataSet: [consumer] });
}

/** Like the Java client, names the original topic of a retried message. */
export const sendBack = (client: RemotingClient, group: string, message: RawMessage | undefined, more?: RawFields) =>
  client.request(RequestCode.CONSUMER_SEND_MSG_BACK, {
    group,
    offset: message?.position,
    originTopic: message?.topic === `%RETRY%${group}` ? message.properties["RETRY_TOPIC"] : message?.topic,
    originMsgId: message?.properties["UNIQ_KEY"],
    delayLevel: 0,
    maxReconsumeTimes: 16,
    ...more,
  });
