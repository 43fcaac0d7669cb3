import { bytes, type Quire, QuireError } from "../../../src/client/index.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { SimNetwork } from "../../../src/testing/network/sim-network.ts";
import type { World } from "../kernel/world.ts";
import { digestOf, type HistoryRecorder, outcomeOf } from "./history-recorder.ts";
import { losableDisks, type Plan, queuesOf, quorumsOf, type TopicPlan } from "./plan.ts";
import { SimClient } from "./sim-client.ts";

export interface OperatorOptions {
  readonly world: World;
  readonly network: SimNetwork;
  readonly plan: Plan;
  readonly brokers: readonly string[];
  readonly recorder: HistoryRecorder;
}

type Job = (quire: Quire) => Promise<unknown>;

/** Jobs that wait. Further ones are dropped. */
const WAITING_JOBS_MAX = 10;

/**
 * A client that creates the topics of the plan and then carries out operations, one after the other. Operations may
 * fail.
 */
export class Operator {
  readonly client: SimClient;
  readonly #options: OperatorOptions;
  readonly #random: RandomStream;
  readonly #jobs: Job[] = [];
  #isReady = false;
  #shortLivedTopics = 0;

  constructor(options: OperatorOptions) {
    this.#options = options;
    const { world, network, brokers } = options;
    this.#random = world.random("operator");
    this.client = new SimClient({
      world,
      network,
      name: "operator",
      brokers,
      connect: { adminTimeoutMs: 15_000 },
      work: async ({ quire, isOn, pause }) => {
        for (const topic of options.plan.topics)
          while (isOn() && !(await this.#hasSucceeded(() => create(quire, topic))));
        this.#isReady = true;
        while (isOn()) {
          const job = this.#jobs.shift();
          if (job === undefined) await pause(100);
          else await this.#hasSucceeded(() => job(quire));
        }
      },
    });
  }

  /** Whether all topics of the plan exist. */
  get isReady(): boolean {
    return this.#isReady;
  }

  transferLeadership(): void {
    const { plan } = this.#options;
    const queues = plan.mix !== undefined && this.#random.oneIn(2) ? [] : queuesOf(plan);
    const { name, partitions } =
      this.#random.pick(queues.map((queue) => ({ name: queue, partitions: 1 }))) ?? this.#topic();
    const [partition, to] = [this.#random.below(partitions), 1 + this.#random.below(this.#options.plan.brokers)];
    this.#do((quire) => quire.topic(name).transferLeader(partition, to));
  }

  trim(): void {
    const { name, partitions = 0 } = this.#changeableTopic() ?? {};
    if (name === undefined) return;
    const partition = this.#random.below(partitions);
    const share = this.#random.fraction();
    this.#do(async (quire) => {
      const topic = quire.topic(name);
      const latest = (await topic.offsets("latest")).get(partition) ?? 0;
      const before = Math.floor(latest * share);
      this.#options.recorder.allowTrim(`${name}/${partition}`, before);
      await topic.trim(partition, before);
    });
  }

  /**
   * Changes W and R, and in a run with operations also N, to values that tolerate the loss of all disks that may be
   * damaged.
   */
  changeQuorum(): void {
    const { name, replicas: planned } = this.#topic();
    const { operations, brokers } = this.#options.plan;
    const replicas = operations === undefined ? planned : 1 + this.#random.below(brokers + 1);
    const valid = quorumsOf(replicas).filter(
      (quorum) => losableDisks({ replicas, ...quorum }) >= this.#options.plan.damagedDisksMax,
    );
    const quorum = this.#random.pick(valid);
    if (quorum === undefined) return;
    this.#do((quire) =>
      quire.topic(name).update({ writeQuorum: quorum.w, readQuorum: quorum.r, ...(operations && { replicas }) }),
    );
  }

  addPartitions(): void {
    const { name, partitions = 0 } = this.#changeableTopic() ?? {};
    if (name === undefined) return;
    const newPartitions = partitions + 1 + this.#random.below(3);
    this.#do((quire) => quire.topic(name).update({ partitions: newPartitions }));
  }

  createAndDeleteTopic(): void {
    this.#do(this.passingTopic(this.client.name));
  }

  /**
   * Returns a job that creates a topic, writes to it and deletes it. The topic tolerates the loss of all disks that may
   * be damaged, in case that its deletion fails.
   * @param awaitUpload makes the topic tiered, and is called after each record
   */
  passingTopic(client: string, awaitUpload?: () => Promise<void>): Job {
    this.#shortLivedTopics += 1;
    const name = `passing-${this.#shortLivedTopics}`;
    const { recorder, plan } = this.#options;
    const partition = `${name}/0`;
    recorder.deleted(partition);
    return async (quire) => {
      const topic = quire.topic(name, { serializer: bytes });
      await topic.create({
        partitions: 1,
        replicas: Math.min(plan.brokers, Math.max(3, 2 * plan.damagedDisksMax + 1)),
        ...(awaitUpload && { settings: { tiered: true } }),
      });
      for (let at = 0; at < 5; at++) {
        const value = Buffer.from(`${name}-${at}`);
        const settle = recorder.send({
          client,
          partition,
          value: value.toString(),
          digest: digestOf("", value),
          acks: "quorum",
          mayRepeat: true,
        });
        await topic.send(value, { partition: 0 }).then(
          ({ offset }) => settle({ kind: "acknowledged", offset, term: 0 }),
          (thrown) => settle(outcomeOf(thrown)),
        );
        if (awaitUpload !== undefined) await awaitUpload();
      }
      await topic.delete();
    };
  }

  #do(job: Job): void {
    if (this.#jobs.length < WAITING_JOBS_MAX) this.#jobs.push(job);
  }

  #topic(): TopicPlan {
    return this.#random.pick(this.#options.plan.topics) as TopicPlan;
  }

  #changeableTopic(): TopicPlan | undefined {
    return this.#random.pick(this.#options.plan.topics.filter(({ isFixed }) => isFixed !== true));
  }

  async #hasSucceeded(work: () => Promise<unknown>): Promise<boolean> {
    try {
      await work();
      return true;
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      this.#options.world.log("operator", () => `operation fails: ${thrown.reason}: ${thrown.message}`);
      return false;
    }
  }
}

const create = (quire: Quire, { name, partitions, replicas, w, r, retention, settings }: TopicPlan): Promise<unknown> =>
  quire.topic(name).create({
    partitions,
    replicas,
    writeQuorum: w,
    readQuorum: r,
    ifNotExists: true,
    settings: { ...retention, ...settings },
  });
