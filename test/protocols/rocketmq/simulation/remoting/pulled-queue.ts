import {
  type Fields,
  RequestCode,
  ResponseCode,
} from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { parseMessages, type RawMessage } from "../../support/remoting-frames.ts";
import type { Sent } from "../rocketmq-history.ts";
import type { ClientConnection } from "./client-connection.ts";
import type { ClientInstance } from "./client-instance.ts";
import type { Lock } from "./remoting-ledger.ts";
import type { RemotingLife } from "./remoting-life.ts";
import { JAVA, RETRIES_MAX, type RemotingGroup } from "./remoting-plan.ts";

export interface QueueName {
  readonly topic: string;
  readonly queueId: number;
}

/** The offsets that a broadcasting consumer keeps on its own disk. */
export interface OffsetFile {
  readonly offsets: Map<number, number>;
  /** The broker may have skipped the first messages of a queue, because it could not connect two requests. */
  onUncertainStart(): void;
}

interface QueueOptions {
  readonly life: RemotingLife;
  readonly client: ClientInstance;
  readonly group: RemotingGroup;
  readonly name: QueueName;
  /** That of the subscription. */
  readonly version: number;
  readonly file: OffsetFile | undefined;
}

/** The flags of a pull: 1 stores an offset, 2 waits for messages, 4 has a filter, and 16 marks a lite pull. */
const FLAGS = { concurrent: 3, orderly: 3, broadcast: 2, lite: 22 } as const;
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
  /** The start that the broker has stored or chosen. Absent if the consumer has asked for the end. */
  #stored: number | undefined;
  /** The connection on which it has asked for the end, until its first pull is answered. */
  #askedOn: ClientConnection | undefined;
  #isPulling = false;
  #isDropped = false;
  #handling: Promise<void> | undefined;

  constructor(options: QueueOptions) {
    const { name, group, client, life } = options;
    this.name = name;
    this.#options = options;
    this.#fields = { ...name, consumerGroup: group.name };
    this.#lock = { holder: client.id, untilMs: 0, isAlive: life.isOn };
  }

  /** Finds the start, like `RebalancePushImpl.computePullFromWhere`. Returns false after a failure. */
  async start(): Promise<boolean> {
    const { client, group, file, name } = this.#options;
    if (file === undefined) {
      const request = { code: RequestCode.QUERY_CONSUMER_OFFSET, fields: this.#fields };
      const answer = await client.call(request, { expected: [ResponseCode.QUERY_NOT_FOUND] });
      if (answer === undefined) return false;
      if (answer.code === ResponseCode.SUCCESS) this.#stored = Number(answer.fields["offset"]);
    } else this.#stored = file.offsets.get(name.queueId);
    this.#next = this.#stored ?? 0;
    if (this.#stored !== undefined || group.from === "FIRST") return true;
    const end = await client.call({ code: RequestCode.GET_MAX_OFFSET, fields: { ...name } });
    this.#next = Number(end?.fields["offset"]);
    if (this.#next > 0) this.#askedOn = client.connection;
    return end !== undefined;
  }

  beginPulls(): void {
    if (!this.#isPulling) this.#options.life.detach(this.#pullAll());
    this.#isPulling = true;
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

  /** `RemoteBrokerOffsetStore` sends back the offset that it has read, also if the consumer never commits. */
  persist(): void {
    const { client, group, file, name } = this.#options;
    const commitOffset = group.kind === "lite" ? this.#stored : this.#finishedBefore();
    if (commitOffset === undefined || this.#askedOn !== undefined) return;
    if (file !== undefined) file.offsets.set(name.queueId, commitOffset);
    else client.oneWay({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...this.#fields, commitOffset } });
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
        const sent = life.run.ledger.pulled(group, message, this.name.topic !== group.topic);
        if (sent === undefined) return;
        if (group.kind === "orderly") await this.#handleInOrder(message, sent);
        else if (group.kind === "concurrent") life.detach(this.#handle(message, sent));
        else {
          life.run.ledger.handled(group, sent);
          this.#unfinished.delete(message.queueOffset);
        }
      }
      // Flow control: the client pulls no more while its cache is full.
      const isCached = group.kind === "broadcast" || group.kind === "lite";
      if (isCached && messages?.length && life.run.phase === "faults")
        await life.pause(life.random.between(0, life.random.oneIn(8) ? 3_000 : 300));
    }
  }

  async #pull(): Promise<RawMessage[] | undefined> {
    const { client, group, version, life, file } = this.#options;
    const fields = {
      ...this.#fields,
      queueOffset: this.#next,
      maxMsgNums: life.random.pick([1, 3, 32]),
      sysFlag: FLAGS[group.kind],
      ...(group.kind === "lite" && { subscription: group.filter.subString }),
      commitOffset: this.#finishedBefore(),
      suspendTimeoutMillis: JAVA.suspendMs,
      subVersion: version,
      expressionType: this.name.topic === group.topic ? group.filter.expressionType : "TAG",
    };
    const answer = await client.call(
      { code: RequestCode.PULL_MESSAGE, fields },
      { timeoutMs: JAVA.suspendMs + JAVA.timeoutMs, expected: [...WITH_NEXT_OFFSET, ...NOT_KNOWN_YET] },
    );
    if (answer === undefined || !WITH_NEXT_OFFSET.includes(answer.code) || this.#isDropped) return undefined;
    // An answer that arrives just after the timeout is dropped, and the pull is repeated on the same connection.
    if (life.run.phase === "faults" && life.random.oneIn(15)) return undefined;
    const isUncertain = client.connection !== this.#askedOn || answer.code === ResponseCode.PULL_NOT_FOUND;
    if (this.#askedOn !== undefined && isUncertain) file?.onUncertainStart();
    this.#askedOn = undefined;
    const messages = parseMessages(answer.body).filter((message) => this.#hasWantedTag(message));
    for (const { queueOffset } of messages) this.#unfinished.add(queueOffset);
    this.#next = Number(answer.fields["nextBeginOffset"]);
    return messages;
  }

  /** Java checks tags again, so a broker that does not know the filter yet may send all messages. */
  #hasWantedTag({ properties }: RawMessage): boolean {
    const { expressionType, subString } = this.#options.group.filter;
    return expressionType !== "TAG" || subString === "*" || subString.split(" || ").includes(properties["TAGS"] ?? "");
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
        originMsgId: message.properties["UNIQ_KEY"],
        originTopic: group.topic,
        maxReconsumeTimes: RETRIES_MAX,
      };
      if ((await client.call({ code: RequestCode.CONSUMER_SEND_MSG_BACK, fields })) === undefined) continue;
      answered();
      return void this.#unfinished.delete(message.queueOffset);
    }
  }
}
