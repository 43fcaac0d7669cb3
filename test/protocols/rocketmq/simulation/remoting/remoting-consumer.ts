import { RequestCode, ResponseCode } from "../../../../../src/protocols/rocketmq/listener/remoting/command.ts";
import { BROKER_NAME } from "../../../../../src/protocols/rocketmq/listener/remoting/names.ts";
import { EPOCH_MS } from "../../../../../src/testing/kernel/machine.ts";
import { RETRY_MS } from "../rocketmq-life.ts";
import type { Request } from "./client-connection.ts";
import { ClientInstance } from "./client-instance.ts";
import { type OffsetFile, PulledQueue, type QueueName } from "./pulled-queue.ts";
import type { RemotingLife } from "./remoting-life.ts";
import { JAVA, type RemotingGroup } from "./remoting-plan.ts";

/** Runs one consumer after the other, each until its graceful shutdown. */
export async function consume(life: RemotingLife, group: RemotingGroup, file?: OffsetFile): Promise<void> {
  const { run, random, pause } = life;
  for (;;) {
    const consumer = new Consumer(life, group, file);
    await consumer.start();
    do await pause(random.between(0, 16_000));
    while (run.phase !== "faults");
    await consumer.shutDown();
    await pause(random.between(0, 3_000));
  }
}

const keyOf = ({ topic, queueId }: QueueName): string => `${topic}/${queueId}`;

/** Divides the queues as `RebalanceImpl` of the Java client does. */
export class Consumer {
  readonly #life: RemotingLife;
  readonly #group: RemotingGroup;
  readonly #file: OffsetFile | undefined;
  readonly #client: ClientInstance;
  readonly #topics: readonly string[];
  readonly #version: number;
  /** Asks for all queues, like a consumer with another allocation strategy. Only the locks keep it from the others. */
  readonly #isGreedy: boolean;
  readonly #queues = new Map<string, PulledQueue>();
  #isChanged = true;
  #isRunning = true;
  #rebalancing: Promise<void> | undefined;

  /** @param file only for a broadcasting consumer */
  constructor(life: RemotingLife, group: RemotingGroup, file?: OffsetFile) {
    this.#life = life;
    this.#group = group;
    this.#file = file;
    this.#version = EPOCH_MS + Math.floor(life.now());
    this.#isGreedy = group.kind === "orderly" && life.random.oneIn(2);
    const hasRetries = group.kind === "concurrent" || group.kind === "orderly";
    this.#topics = hasRetries ? [group.topic, `%RETRY%${group.name}`] : [group.topic];
    const subscriptionDataSet = this.#topics.map((topic) => ({
      topic,
      subVersion: this.#version,
      ...(topic === group.topic ? group.filter : { expressionType: "TAG", subString: "*" }),
    }));
    const consumer = {
      groupName: group.name,
      consumeType: group.kind === "lite" ? "CONSUME_ACTIVELY" : "CONSUME_PASSIVELY",
      messageModel: group.kind === "broadcast" ? "BROADCASTING" : "CLUSTERING",
      consumeFromWhere: `CONSUME_FROM_${group.from}_OFFSET`,
      subscriptionDataSet,
    };
    this.#client = new ClientInstance(life, {
      topics: this.#topics,
      heartbeat: { producerDataSet: [{ groupName: "CLIENT_INNER_PRODUCER" }], consumerDataSet: [consumer] },
      onCommand: ({ code }) => {
        if (code === RequestCode.NOTIFY_CONSUMER_IDS_CHANGED) this.#isChanged = true;
        else life.run.ledger.complain("only the sender's producer group is asked", `${group.name} gets code ${code}`);
      },
    });
  }

  async start(): Promise<void> {
    const client = this.#client;
    await client.start();
    client.every(JAVA.rebalanceMs, () => this.#rebalanceAfter(0));
    client.every(RETRY_MS, () => {
      if (!this.#isChanged || !this.#isRunning) return;
      this.#isChanged = false;
      this.#rebalancing = this.#rebalance();
      return this.#rebalancing;
    });
    client.every(JAVA.persistMs, () => {
      for (const queue of this.#queues.values()) queue.persist();
    });
    // The period does not wait for an answer.
    if (this.#group.kind === "orderly") client.every(JAVA.renewMs, () => this.#life.detach(this.#renew()));
  }

  async shutDown(): Promise<void> {
    this.#isRunning = false;
    await this.#rebalancing;
    for (const queue of [...this.#queues.values()]) await this.#drop(queue);
    const fields = { clientID: this.#client.id, consumerGroup: this.#group.name };
    await this.#client.call({ code: RequestCode.UNREGISTER_CLIENT, fields });
    this.#client.stop();
    this.#life.run.ledger.log.count("shutdowns");
  }

  async #members(): Promise<string[] | undefined> {
    if (this.#group.kind === "broadcast") return [this.#client.id];
    const answer = await this.#client.call(
      { code: RequestCode.GET_CONSUMER_LIST_BY_GROUP, fields: { consumerGroup: this.#group.name } },
      { expected: [ResponseCode.SYSTEM_ERROR] },
    );
    return answer?.code === ResponseCode.SUCCESS ? JSON.parse(answer.body.toString()).consumerIdList.sort() : undefined;
  }

  async #rebalance(): Promise<void> {
    const members = await this.#members();
    if (members === undefined) return;
    const place = members.indexOf(this.#client.id);
    const wanted = this.#topics.flatMap((topic) =>
      Array.from({ length: this.#client.queues.get(topic) ?? 0 }, (_, queueId) => ({ topic, queueId })).filter(
        ({ queueId }) => place >= 0 && (this.#isGreedy || queueId % members.length === place),
      ),
    );
    for (const [key, queue] of [...this.#queues])
      if (!wanted.some((name) => keyOf(name) === key)) await this.#drop(queue);
    for (const name of wanted) if (!this.#queues.has(keyOf(name))) await this.#add(name);
    // A push consumer finds the starts of all new queues before it pulls any.
    for (const queue of this.#queues.values()) queue.beginPulls();
  }

  async #add(name: QueueName): Promise<void> {
    const [life, group, client] = [this.#life, this.#group, this.#client];
    const queue = new PulledQueue({ life, group, client, name, version: this.#version, file: this.#file });
    if (group.kind === "orderly" && !(await this.#lock([queue]))) return this.#rebalanceAfter(JAVA.lockAgainMs);
    if (await queue.start()) this.#queues.set(keyOf(name), queue);
    else await queue.drop();
  }

  #rebalanceAfter(delayMs: number): void {
    this.#life.process.clock.after(delayMs, () => {
      this.#isChanged = true;
    });
  }

  /** The offset and the unlock are one-way. */
  async #drop(queue: PulledQueue): Promise<void> {
    this.#queues.delete(keyOf(queue.name));
    await queue.drop();
    queue.persist();
    if (this.#group.kind === "orderly") this.#client.oneWay(this.#lockRequest(RequestCode.UNLOCK_BATCH_MQ, [queue]));
  }

  async #renew(): Promise<void> {
    if (this.#queues.size > 0) await this.#lock([...this.#queues.values()]);
  }

  /** Returns whether all queues are granted. After a failure, Java trusts its locks for the rest of their time. */
  async #lock(queues: readonly PulledQueue[]): Promise<boolean> {
    const request = this.#lockRequest(RequestCode.LOCK_BATCH_MQ, queues);
    const answer = await this.#client.call(request, { timeoutMs: JAVA.lockTimeoutMs });
    if (answer === undefined) return false;
    const granted: string[] = JSON.parse(answer.body.toString()).lockOKMQSet.map(keyOf);
    for (const queue of queues) queue.setLocked(granted.includes(keyOf(queue.name)));
    return granted.length === queues.length;
  }

  #lockRequest(code: number, queues: readonly PulledQueue[]): Request {
    const mqSet = queues.map(({ name }) => ({ ...name, brokerName: BROKER_NAME }));
    return { code, body: { clientId: this.#client.id, consumerGroup: this.#group.name, mqSet } };
  }
}
