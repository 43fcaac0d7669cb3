import assert from "node:assert/strict";
import { RequestCode, ResponseCode } from "../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import type { RawFields, RemotingClient, RemotingOptions } from "./remoting-client.ts";
import type { RawFrame } from "./remoting-frames.ts";

export interface ConsumerOptions {
  readonly group?: string;
  readonly topic?: string;
  readonly nodeId?: number;
  /** Replaces fields of the heartbeat's `ConsumerData`. */
  readonly data?: object;
}

export const consumerData = (groupName: string, topic: string, rest: object = {}): object => ({
  groupName,
  consumeType: "CONSUME_PASSIVELY",
  messageModel: "CLUSTERING",
  consumeFromWhere: "CONSUME_FROM_LAST_OFFSET",
  subscriptionDataSet: [{ topic, subString: "*", expressionType: "TAG", subVersion: 1 }],
  ...rest,
});

function bodyOf({ code, remark, body }: RawFrame) {
  assert.equal(code, ResponseCode.SUCCESS, remark);
  return body.length === 0 ? {} : JSON.parse(String(body));
}

/** The requests of one consumer about its group. It does nothing by itself. */
export class GroupConsumer {
  readonly clientId: string;
  client: RemotingClient;
  readonly #connect: (nodeId: number, options: RemotingOptions) => RemotingClient;
  readonly #group: string;
  readonly #topic: string;
  readonly #data: object;
  #requests = 0;

  constructor(
    connect: (nodeId: number, options: RemotingOptions) => RemotingClient,
    clientId: string,
    { group = "Billing", topic = "jobs", nodeId = 1, data = {} }: ConsumerOptions = {},
  ) {
    this.clientId = clientId;
    this.#connect = connect;
    this.#group = group;
    this.#topic = topic;
    this.#data = data;
    this.client = this.moveTo(nodeId);
  }

  get notices(): number {
    return this.client.commands.filter(
      ({ code, fields }) => code === RequestCode.NOTIFY_CONSUMER_IDS_CHANGED && fields["consumerGroup"] === this.#group,
    ).length;
  }

  /** Leaves the former connection open. */
  moveTo(nodeId: number): RemotingClient {
    this.client = this.#connect(nodeId, { nextOpaque: () => ++this.#requests });
    return this.client;
  }

  heartbeat(consumerDataSet = [consumerData(this.#group, this.#topic, this.#data)]): Promise<RawFrame> {
    return this.client.request(RequestCode.HEART_BEAT, {}, { clientID: this.clientId, consumerDataSet });
  }

  async join(): Promise<this> {
    bodyOf(await this.heartbeat());
    return this;
  }

  async leave(): Promise<void> {
    const fields = { clientID: this.clientId, consumerGroup: this.#group };
    bodyOf(await this.client.request(RequestCode.UNREGISTER_CLIENT, fields));
  }

  /** Returns the remark of a refusal. */
  async members(): Promise<string[] | string> {
    const answer = await this.client.request(RequestCode.GET_CONSUMER_LIST_BY_GROUP, { consumerGroup: this.#group });
    return answer.code === ResponseCode.SUCCESS ? bodyOf(answer).consumerIdList : answer.remark;
  }

  /** Returns the locked queues, or the remark of a refusal. */
  async lock(...queueIds: number[]): Promise<number[] | string> {
    const answer = await this.client.request(RequestCode.LOCK_BATCH_MQ, {}, this.#lockBody(queueIds));
    if (answer.code !== ResponseCode.SUCCESS) return answer.remark;
    const locked = bodyOf(answer).lockOKMQSet.map(({ queueId }: { queueId: number }) => queueId);
    assert.deepEqual(bodyOf(answer).lockOKMQSet, this.#lockBody(locked).mqSet);
    return locked;
  }

  async unlock(...queueIds: number[]): Promise<void> {
    bodyOf(await this.client.request(RequestCode.UNLOCK_BATCH_MQ, {}, this.#lockBody(queueIds)));
  }

  async offset(queueId: number, more: RawFields = {}): Promise<number | "none"> {
    const answer = await this.client.request(RequestCode.QUERY_CONSUMER_OFFSET, { ...this.#queue(queueId), ...more });
    if (answer.code === ResponseCode.QUERY_NOT_FOUND) return "none";
    bodyOf(answer);
    return Number(answer.fields["offset"]);
  }

  /** One-way, as clients do it. */
  update(queueId: number, commitOffset: number): void {
    this.client.oneWay(RequestCode.UPDATE_CONSUMER_OFFSET, { ...this.#queue(queueId), commitOffset });
  }

  /** Returns the response code. */
  async commit(queueId: number, commitOffset: number): Promise<number> {
    const fields = { ...this.#queue(queueId), commitOffset };
    return (await this.client.request(RequestCode.UPDATE_CONSUMER_OFFSET, fields)).code;
  }

  #queue(queueId: number): RawFields {
    return { consumerGroup: this.#group, topic: this.#topic, queueId };
  }

  #lockBody(queueIds: readonly number[]) {
    const mqSet = queueIds.map((queueId) => ({ topic: this.#topic, brokerName: "quire", queueId }));
    return { consumerGroup: this.#group, clientId: this.clientId, mqSet };
  }
}
