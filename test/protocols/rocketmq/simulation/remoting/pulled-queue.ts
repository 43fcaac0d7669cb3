import {
  type Fields,
  RequestCode,
  ResponseCode,
} from "../../../../../src/protocols/rocketmq/listener/remoting/command.js";
import { parseMessages, type RawMessage } from "../../support/remoting-frames.js";
import type { Sent } from "../rocketmq-history.js";
import { TOPIC } from "../rocketmq-plan.js";
import type { ClientInstance } from "./client-instance.js";
import type { Lock } from "./remoting-ledger.js";
import type { RemotingLife } from "./remoting-life.js";
import { JAVA, RETRIES_MAX, type RemotingGroup } from "./remoting-plan.js";

export interface QueueName {
  readonly topic: string;
  readonly queueId: number;
}

interface QueueOptions {
  readonly life: RemotingLife;
  readonly client: ClientInstance;
  readonly group: RemotingGroup;
  readonly name: QueueName;
  /** That of the subscription. */
  readonly version: number;
}

/** The flags of a pull: it stores an offset, and it waits for messages. */
const COMMITS_AND_WAITS = 3;
const WITH_NEXT_OFFSET: readonly number[] = [
  ResponseCode.SUCCESS,
  ResponseCode.PULL_NOT_FOUND,
  ResponseCode.PULL_RETRY_IMMEDIATELY,
];
/** A broker may not have seen the consumer's heartbeat yet. */
const NOT_KNOWN_YET = [
  ResponseCode.SUBSCRIPTION_NOT_EXIST,
  ResponseCode.SUBSCRIPTION_NOT_LATEST,
  ResponseCode.SUBSCRIPTION_GROUP_NOT_EXIST,
];

/** A queue from the rebalance that gives it to a consumer until the one that takes it away. */
export class PulledQueue {
  readonly name: QueueName;
  readonly #options: QueueOptions;
  readonly #fields: Fields;
  readonly #lock: Lock;
  readonly #unfinished = new Set<number>();
  #next = 0;
  #isDropped = false;
  #handling: Promise<void> | undefined;

  constructor(options: QueueOptions) {
    const { name, group, client, life } = options;
    this.name = name;
    this.#options = options;
    this.#fields = { ...name, consumerGroup: group.name };
    this.#lock = { holder: client.id, untilMs: 0, isAlive: life.isOn };
  }

  /** Returns false if the stored offset could not be read. */
  async start(): Promise<boolean> {
    const { client, life } = this.#options;
    const request = { code: RequestCode.QUERY_CONSUMER_OFFSET, fields: this.#fields };
    const answer = await client.call(request, { expected: [ResponseCode.QUERY_NOT_FOUND] });
    if (answer === undefined) return false;
    this.#next = Number(answer.fields["offset"] ?? 0);
    life.detach(this.#pullAll());
    return true;
  }

  /** An orderly consumer waits for its handler. */
  async drop(): Promise<void> {
    this.#isDropped = true;
    await this.#handling;
    this.#lock.untilMs = 0;
  }

  /** Java counts its trust from the answer, not from the request. */
  setLocked(isLocked: boolean): void {
    if (this.#isDropped) return;
    const { life, group } = this.#options;
    this.#lock.untilMs = isLocked ? life.now() + JAVA.trustMs : 0;
    if (isLocked) life.run.ledger.locked(`${this.name.topic}/${this.name.queueId} in ${group.name}`, this.#lock);
    else life.run.ledger.log.count("refused locks");
  }

  persist(): void {
    const fields = { ...this.#fields, commitOffset: this.#finishedBefore() };
    this.#options.client.oneWay({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields });
  }

  #finishedBefore(): number {
    return Math.min(this.#next, ...this.#unfinished);
  }

  async #pullAll(): Promise<void> {
    const { life, group } = this.#options;
    while (!this.#isDropped) {
      const messages = await this.#pull();
      if (messages === undefined) await life.pause(JAVA.pauseAfterErrorMs);
      for (const message of messages ?? []) {
        const sent = life.run.ledger.pulled(group, message, this.name.topic !== TOPIC);
        if (sent === undefined) return;
        if (group.isOrderly) await this.#handleInOrder(message, sent);
        else life.detach(this.#handle(message, sent));
      }
    }
  }

  async #pull(): Promise<RawMessage[] | undefined> {
    const { client, group, version, life } = this.#options;
    const fields = {
      ...this.#fields,
      queueOffset: this.#next,
      maxMsgNums: life.random.pick([1, 3, 32]),
      sysFlag: COMMITS_AND_WAITS,
      commitOffset: this.#finishedBefore(),
      suspendTimeoutMillis: JAVA.suspendMs,
      subVersion: version,
      expressionType: this.name.topic === TOPIC ? group.filter.expressionType : "TAG",
    };
    const answer = await client.call(
      { code: RequestCode.PULL_MESSAGE, fields },
      { timeoutMs: JAVA.suspendMs + JAVA.timeoutMs, expected: [...WITH_NEXT_OFFSET, ...NOT_KNOWN_YET] },
    );
    if (answer === undefined || !WITH_NEXT_OFFSET.includes(answer.code) || this.#isDropped) return undefined;
    // An answer that arrives just after the timeout is dropped, and the pull is repeated on the same connection.
    if (life.run.phase === "faults" && life.random.oneIn(15)) return undefined;
    const messages = parseMessages(answer.body).filter((message) => this.#hasWantedTag(message));
    for (const { queueOffset } of messages) this.#unfinished.add(queueOffset);
    this.#next = Number(answer.fields["nextBeginOffset"]);
    return messages;
  }

  /** Java checks tags again, so a broker that does not know the filter yet may send all messages. */
  #hasWantedTag({ properties }: RawMessage): boolean {
    const { expressionType, subString } = this.#options.group.filter;
    return expressionType !== "TAG" || subString.split(" || ").includes(properties["TAGS"] ?? "");
  }

  async #handleInOrder(message: RawMessage, sent: Sent): Promise<void> {
    const { life, group } = this.#options;
    while (!this.#isDropped && life.now() >= this.#lock.untilMs) await life.pause(JAVA.pauseAfterErrorMs);
    if (this.#isDropped) return;
    life.run.ledger.handledInOrder(group, sent, message);
    this.#handling = life
      .pause(life.random.between(0, 50))
      .then(() => void this.#unfinished.delete(message.queueOffset));
    await this.#handling;
  }

  /** A message that cannot be returned stays with the consumer, which tries it again. */
  async #handle(message: RawMessage, sent: Sent): Promise<void> {
    const { life, group, client } = this.#options;
    const { run, random, pause } = life;
    for (await pause(random.between(0, random.oneIn(10) ? 2_000 : 20)); !this.#isDropped; await pause(500)) {
      if (!sent.alwaysFails && !(run.phase === "faults" && random.oneIn(6))) {
        run.ledger.handled(group, sent);
        return void this.#unfinished.delete(message.queueOffset);
      }
      const answered = run.ledger.sendingBack(group, sent, message);
      const fields = {
        group: group.name,
        offset: message.position,
        delayLevel: 1,
        originMsgId: sent.id,
        originTopic: TOPIC,
        maxReconsumeTimes: RETRIES_MAX,
      };
      if ((await client.call({ code: RequestCode.CONSUMER_SEND_MSG_BACK, fields })) === undefined) continue;
      answered();
      return void this.#unfinished.delete(message.queueOffset);
    }
  }
}
