import {
  bytes as bytesSerializer,
  type Consumer,
  type Handler,
  type HandlerContext,
  HandlerFailure,
  QuireError,
  type ReceivedRecord,
} from "../../../src/client/index.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { HandledRecords, Tenure } from "../checkers/handled-records.ts";
import type { GroupObserver } from "./group-observer.ts";
import type { GroupPlan, MemberPlan } from "./group-plan.ts";
import { digestOf, type HistoryRecorder } from "./history-recorder.ts";
import type { ClientLife } from "./sim-client.ts";

export interface GroupMemberOptions {
  readonly name: string;
  readonly group: GroupPlan;
  readonly plan: MemberPlan;
  readonly pace: number;
  readonly random: RandomStream;
  readonly observer: GroupObserver;
  readonly recorder: HistoryRecorder;
  /** After the faults, the member stays and its handler succeeds. */
  readonly areFaultsOver: () => boolean;
  /** All members of the group should leave and stay away. */
  readonly mustStayAway: () => boolean;
}

class HandlerFault extends Error {}

/** How often a handler is called for a record before it counts as failed. */
const ATTEMPTS = 3;
const CHECK_MS = 200;

/**
 * Joins a consumer group, handles records, leaves, and joins again until the client ends. The handler is slow, throws
 * or hangs according to the plan.
 */
export async function runGroupMember(life: ClientLife, options: GroupMemberOptions): Promise<void> {
  const { plan, pace, random, areFaultsOver, mustStayAway } = options;
  const pause = (): Promise<void> => life.pause(CHECK_MS * pace);
  while (life.isOn()) {
    if (mustStayAway() || (!areFaultsOver() && random.oneIn(3))) await life.pause(random.between(0, 2 * plan.awayMs));
    if (mustStayAway()) continue;
    const member = new Member(life, options);
    const consumer = await member.join();
    if (consumer === undefined) {
      await pause();
      continue;
    }
    const until = life.process.clock.monotonicMs() + 2 * plan.stayMs * random.fraction();
    const mayStay = (): boolean =>
      life.isOn() && !mustStayAway() && (areFaultsOver() || life.process.clock.monotonicMs() < until);
    while (mayStay() && !member.hasEnded) {
      if (!areFaultsOver() && random.oneIn(200))
        await pauseConsumer(consumer, life, random.between(0, 20 * CHECK_MS * pace));
      await pause();
      member.checkCommitted(consumer);
    }
    if (!areFaultsOver() && plan.mayCrash && life.isOn() && random.oneIn(3)) return life.process.die();
    await (random.oneIn(4) && !areFaultsOver() ? consumer.close({ timeoutMs: 0 }) : consumer.close());
  }
}

async function pauseConsumer(consumer: Consumer, life: ClientLife, forMs: number): Promise<void> {
  consumer.pause();
  await life.pause(forMs);
  consumer.resume();
}

/** The records that a member gets during one tenure. */
interface TenureRecords {
  readonly tenure: Tenure;
  readonly handled: HandledRecords;
  /** The name of the tenure as a reader in the history. */
  readonly reader: string;
}

/** One membership, with its consumer. */
class Member {
  hasEnded = false;
  readonly #life: ClientLife;
  readonly #options: GroupMemberOptions;
  /** By the signal of the handler contexts, which is the same for all records of a tenure. */
  readonly #tenures = new WeakMap<AbortSignal, TenureRecords>();
  #tenureCount = 0;
  #memberId = "";

  constructor(life: ClientLife, options: GroupMemberOptions) {
    this.#life = life;
    this.#options = options;
  }

  /** Returns undefined if the client refuses, for example without a reachable broker. */
  async join(): Promise<Consumer | undefined> {
    const { group, plan } = this.#options;
    const { workMs: _, ...settings } = plan;
    const { instance, concurrency, sessionTimeoutMs, progressTimeoutMs, drainTimeoutMs, commitIntervalMs, onFailure } =
      settings;
    const retries = { attempts: ATTEMPTS, delayMsMin: 10, delayMsMax: 500 };
    const handler: Handler<Uint8Array> = (record, context) => this.#handle(record, context);
    try {
      const consumer = await this.#life.quire.consume<Uint8Array>(group.name, group.subscription, handler, {
        serializer: bytesSerializer,
        commit: group.commit,
        from: group.from,
        strategy: group.strategy,
        sessionTimeoutMs,
        progressTimeoutMs,
        drainTimeoutMs,
        commitIntervalMs,
        onFailure,
        retries,
        ...(instance !== undefined && { instance }),
        ...(concurrency !== undefined && { concurrency }),
      });
      this.#memberId = consumer.memberId;
      consumer.done.then(
        () => this.#ended(undefined),
        (reason: unknown) => this.#ended(reason),
      );
      return consumer;
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      return undefined;
    }
  }

  /** Checks that the offsets that the consumer takes for committed were committed. */
  checkCommitted(consumer: Consumer): void {
    for (const { topic, partition, committed } of consumer.assignment()) {
      const generation = this.#options.observer.owned.generationOf(consumer.memberId, `${topic}/${partition}`);
      if (committed !== undefined && generation !== undefined)
        this.#acknowledged(`${topic}/${partition}`, generation, committed);
    }
  }

  #ended(reason: unknown): void {
    this.hasEnded = true;
    if (reason === undefined || reason instanceof QuireError || reason instanceof HandlerFailure) return;
    this.#life.process.handleUncaught(reason);
  }

  #acknowledged(partition: string, generation: number, offset: number): void {
    const { observer, group } = this.#options;
    const id = observer.replicaSetOf(partition);
    if (id !== undefined)
      observer.report(partition, observer.offsetsOf(id).acknowledgedCommitProblem(group.name, generation, offset));
  }

  #handle(record: ReceivedRecord<Uint8Array>, context: HandlerContext): unknown {
    const { observer, recorder, group, plan, random, areFaultsOver } = this.#options;
    const partition = `${record.topic}/${record.partition}`;
    const { tenure, handled, reader } = this.#tenureOf(partition, context.signal);
    observer.report(partition, handled.started(tenure, record.offset, context.attempt));
    const body = record.valueBytes ?? Buffer.alloc(0);
    const value = body.toString("latin1").replace(/\.+$/, "");
    if (context.attempt === 1) {
      const records = [{ offset: record.offset, value, digest: digestOf(record.key ?? "", body) }];
      recorder.poll({ reader, partition, records, skipsToEnd: group.from === "latest" });
    }
    const succeed = (): unknown => {
      this.#processed(record, tenure, handled);
      return this.#commit(partition, tenure, record, context);
    };
    if (areFaultsOver()) return succeed();
    if (plan.throwsOnceIn > 0 && random.oneIn(plan.throwsOnceIn)) {
      if (context.attempt === ATTEMPTS && plan.onFailure === "skip") this.#processed(record, tenure, handled);
      throw new HandlerFault("injected by the plan");
    }
    if (plan.hangsOnceIn > 0 && random.oneIn(plan.hangsOnceIn)) return hang(context.signal, random.oneIn(2));
    if (plan.workMs === 0) return succeed();
    return this.#life.pause(random.between(0, 2 * plan.workMs)).then(succeed);
  }

  #processed({ topic, partition, offset }: ReceivedRecord<Uint8Array>, tenure: Tenure, handled: HandledRecords): void {
    const { observer, group } = this.#options;
    handled.processed(tenure, offset);
    const { memberId, generation } = tenure;
    observer.processedRecords += 1;
    observer.processed.add({ group: group.name, memberId, generation, topic, partition, nextOffset: offset + 1 });
  }

  /** With manual commits, commits a processed record at once or, in most cases, later. */
  #commit(partition: string, tenure: Tenure, { offset }: ReceivedRecord<Uint8Array>, context: HandlerContext): unknown {
    const { group, random, areFaultsOver, pace } = this.#options;
    if (group.commit !== "manual") return undefined;
    const commit = async (): Promise<void> => {
      try {
        await context.commit();
        this.#acknowledged(partition, tenure.generation, offset + 1);
      } catch (thrown) {
        if (!(thrown instanceof QuireError)) throw thrown;
      }
    };
    if (areFaultsOver() || random.oneIn(5)) return commit();
    void this.#life
      .pause(random.between(0, 2_000 * pace))
      .then(commit)
      .catch((thrown: unknown) => this.#life.process.handleUncaught(thrown));
    return undefined;
  }

  #tenureOf(partition: string, signal: AbortSignal): TenureRecords {
    const known = this.#tenures.get(signal);
    if (known !== undefined) return known;
    const { observer, group, name } = this.#options;
    const id = observer.replicaSetOf(partition);
    const generation = observer.owned.generationOf(this.#memberId, partition) ?? -1;
    const handled = id === undefined ? undefined : observer.handledBy(group.name, id);
    if (handled === undefined || generation < 0)
      throw new Error(`${name} handles a record of ${partition}, which it does not own`);
    const tenure: Tenure = { memberId: this.#memberId, generation, isLost: () => signal.aborted };
    this.#tenureCount += 1;
    const records = { tenure, handled, reader: `${name}.${this.#life.number}.${this.#memberId}.${this.#tenureCount}` };
    this.#tenures.set(signal, records);
    return records;
  }
}

/** Never resolves. With `endsOnAbort`, rejects when the handler is aborted. */
const hang = (signal: AbortSignal, endsOnAbort: boolean): Promise<void> =>
  new Promise((_resolve, reject) => {
    if (endsOnAbort) signal.addEventListener("abort", () => reject(new HandlerFault("aborted")), { once: true });
  });
