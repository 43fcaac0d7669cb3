import { QuireError } from "../../../../src/base/errors.ts";
import type { TransactionId } from "../../../../src/base/transaction-id.ts";
import type { ProgressMessage } from "../../../../src/wire/generated/messages.ts";
import type { Init } from "../../../../src/wire/messages/messages.ts";
import { produceService, queueService, transactionService } from "../../../../src/wire/services.ts";
import { fromStatus } from "../../../../src/wire/status.ts";
import type { Instance } from "../../checkers/transactions/transaction-history.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import type { ClientLife } from "../sim-client.ts";
import type { ClientContext } from "./client-context.ts";
import type { RawCalls } from "./raw-calls.ts";
import { QUEUE_GROUP, RAW_GROUP, type RawClientPlan, SOURCE } from "./transaction-plan.ts";
import { type Begun, TRANSACTIONS_NAME, type Write } from "./transaction-recorder.ts";
import { beginEffect } from "./transactional-handlers.ts";

/** The content of one transaction of the cluster. */
interface Work {
  readonly parts: readonly Begun[];
  readonly progress?: Init<ProgressMessage>;
  /** Called if the client learns that the work is committed. */
  readonly onCommitted?: () => void;
}

interface Producer {
  readonly producerId: number;
  readonly instance: Instance | undefined;
  /** An id that was not registered for transactions must never commit. */
  readonly isRegistered: boolean;
  nextEpoch: number;
}

/** A request of a transaction, which can be repeated. It resolves with the participants. */
type Step = () => Promise<number[]>;

/** The errors of a commit that prove that it has no effect. */
const REFUSALS = ["TRANSACTION_ABORTED", "PRODUCER_FENCED"];
const COMMIT_ATTEMPTS = 3;
const LEASE_MS = 500;

/**
 * Runs transactions with the calls of the protocol. After any step it may stall, abort, abandon the transaction or die,
 * and its requests may arrive late.
 */
export class RawClient {
  readonly #life: ClientLife;
  readonly #context: ClientContext;
  readonly #plan: RawClientPlan;
  readonly #calls: RawCalls;
  /** By partition of the source, an offset that the group has reached. Other raw clients may be further. */
  readonly #positions = new Map<number, number>();
  #producer: Producer | undefined;

  constructor(life: ClientLife, context: ClientContext, plan: RawClientPlan, calls: RawCalls) {
    this.#life = life;
    this.#context = context;
    this.#plan = plan;
    this.#calls = calls;
  }

  async run(): Promise<void> {
    const { random } = this.#context;
    while (this.#life.isOn()) {
      await (random.oneIn(4) ? this.#transact() : this.#runSteps()).catch(ignoreRefusal);
      await this.#life.pause(random.between(0, 2 * this.#plan.pauseMs));
    }
    this.#calls.close();
  }

  async #transact(): Promise<void> {
    const work = await this.#findWork(undefined);
    const topics = work.parts.flatMap(({ writes }) =>
      writes.map(({ topic, partition, value }) => ({ topic, partition, records: [{ value }] })),
    );
    for (const part of work.parts) this.#context.recorder.requested(part);
    try {
      const { records } = await this.#calls.call(transactionService.Transact, {
        topics,
        ...(work.progress && { progress: work.progress }),
      });
      const offsets = records.map(({ offset }) => offset);
      for (const { transaction, writes } of work.parts) transaction.offsets = offsets.splice(0, writes.length);
      conclude(work, "committed");
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      const isAnswer = thrown.details["grpcStatus"] === undefined;
      if (isAnswer && thrown.reason !== "WRITE_OUTCOME_UNKNOWN") conclude(work, "aborted");
      this.#skipProcessed(thrown);
    }
  }

  async #runSteps(): Promise<void> {
    const { random } = this.#context;
    this.#producer ??= await this.#register();
    const producer = this.#producer;
    if (!producer.isRegistered || random.oneIn(30)) this.#producer = undefined;
    const work = await this.#findWork(producer.instance);
    const id = { producerId: producer.producerId, epoch: producer.nextEpoch++ };
    const steps = this.#stepsOf(id, work);
    const participants: number[] = [];
    for (const [at, step] of steps.entries()) {
      const joined = await step().catch((thrown: unknown) => this.#skipProcessed(thrown));
      participants.push(...(joined ?? []));
      if (joined === undefined || random.oneIn(5 * steps.length))
        return await this.#giveUp(id, participants, steps.slice(at + 1));
      if (random.oneIn(6 * steps.length))
        await this.#life.pause(random.between(0, 2 * Math.max(LEASE_MS, this.#plan.timeoutMs)));
    }
    if (producer.isRegistered) await this.#commit(id, work, participants);
    else await this.#calls.call(transactionService.EndTransaction, { ...id, commit: true, participants });
    // A copy of an acknowledged request was delayed.
    if (random.oneIn(5)) await random.pick(steps)?.();
  }

  async #register(): Promise<Producer> {
    const { random, recorder } = this.#context;
    if (random.oneIn(8)) {
      const { producerId, epoch } = await this.#calls.call(produceService.InitProducer, {});
      return { producerId, instance: undefined, isRegistered: false, nextEpoch: epoch };
    }
    const instance = this.#plan.isNamed ? recorder.startInstance() : undefined;
    const named = instance && (await this.#calls.call(produceService.InitProducer, { name: TRANSACTIONS_NAME }));
    recorder.known(instance);
    const request = {
      timeoutMs: this.#plan.timeoutMs,
      namedProducerId: named?.producerId,
      namedProducerEpoch: named?.epoch,
    };
    const { producerId } = await this.#calls.call(transactionService.RegisterProducer, request);
    return { producerId, instance, isRegistered: true, nextEpoch: 0 };
  }

  /** Returns the effects of records or jobs if there are some, and otherwise new records. */
  async #findWork(instance: Instance | undefined): Promise<Work> {
    const { random, recorder } = this.#context;
    const kind = random.oneIn(4) ? "nothing" : this.#plan.progress;
    const work = kind === "offsets" ? await this.#fetchRecords() : kind === "jobs" ? await this.#takeJobs() : undefined;
    return work !== undefined && work.parts.length > 0
      ? work
      : { parts: [recorder.begin({ ...this.#context, recordsMax: 4, instance })] };
  }

  async #fetchRecords(): Promise<Work> {
    const { random, topics } = this.#context;
    const partition = random.below(topics[0]?.partitions ?? 1);
    const firstOffset = this.#positions.get(partition) ?? 0;
    const { records, nextOffset: offset } = await this.#calls.fetch({ topic: SOURCE, partition, offset: firstOffset });
    const onCommitted = (): void => void this.#positions.set(partition, offset);
    if (records.length === 0) onCommitted();
    const parts = records.map((record) => beginEffect(this.#context, RAW_GROUP, record));
    return {
      parts,
      progress: { offsets: [{ group: RAW_GROUP, topic: SOURCE, partition, firstOffset, offset }] },
      onCommitted,
    };
  }

  async #takeJobs(): Promise<Work> {
    // Take would create the group, without the settings of the workers.
    await this.#calls.call(queueService.DescribeQueue, { topic: SOURCE, group: QUEUE_GROUP });
    const { jobs } = await this.#calls.call(queueService.Take, {
      topic: SOURCE,
      group: QUEUE_GROUP,
      maxJobs: 3,
      leaseMs: LEASE_MS,
      maxWaitMs: 500,
    });
    const parts = jobs.map(({ partition, offset, value }) =>
      beginEffect(this.#context, QUEUE_GROUP, { partition, offset, valueBytes: Buffer.from(value ?? []) }),
    );
    return { parts, progress: { jobTokens: jobs.map(({ token }) => token) } };
  }

  /** One batch for each partition, and the progress before or after them. */
  #stepsOf({ producerId, epoch }: TransactionId, { parts, progress }: Work): Step[] {
    const batches = new Map<string, Write[]>();
    for (const write of parts.flatMap(({ writes }) => writes)) {
      const key = `${write.topic}/${write.partition}`;
      batches.getOrInsert(key, []).push(write);
    }
    const appends = [...batches.values()].map((writes) => async () => {
      const { topic, partition } = writes[0] as Write;
      const request = {
        topic,
        partition,
        records: writes.map(({ value }) => ({ value })),
        producerId,
        producerEpoch: epoch,
        transactional: true,
      };
      return [(await this.#calls.call(produceService.Append, request)).participant];
    });
    if (progress === undefined) return appends;
    const hold = async (): Promise<number[]> => {
      const { results } = await this.#calls.call(transactionService.AddProgress, { producerId, epoch, progress });
      for (const { error } of results) if (error !== null) throw fromStatus(error);
      return results.map(({ participant }) => participant);
    };
    return this.#context.random.oneIn(2) ? [hold, ...appends] : [...appends, hold];
  }

  /** Dies, or aborts or abandons the transaction. The remaining steps may then arrive late. */
  async #giveUp(id: TransactionId, participants: readonly number[], remaining: readonly Step[]): Promise<void> {
    const { random } = this.#context;
    if (random.oneIn(6) && !this.#context.areFaultsOver()) return this.#life.process.die();
    if (!random.oneIn(3))
      await this.#calls.call(transactionService.EndTransaction, {
        ...id,
        commit: false,
        participants: random.oneIn(3) ? [] : [...participants],
      });
    for (const step of remaining)
      if (random.oneIn(2))
        this.#life.process.clock.after(random.between(0, 500), () => void step().catch(ignoreRefusal));
  }

  /** Sometimes an abort, like that of an operator, races with the commit. */
  async #commit(id: TransactionId, work: Work, participants: number[]): Promise<void> {
    const { random, recorder } = this.#context;
    const end = (commit: boolean) =>
      this.#calls.call(transactionService.EndTransaction, { ...id, commit, participants });
    for (const part of work.parts) recorder.requested(part);
    if (random.oneIn(10)) void end(false).catch(ignoreRefusal);
    for (let attempt = 0; attempt < COMMIT_ATTEMPTS; attempt++) {
      try {
        await end(true);
        return conclude(work, "committed");
      } catch (thrown) {
        if (!(thrown instanceof QuireError)) throw thrown;
        if (thrown.reason === "PRODUCER_FENCED") this.#producer = undefined;
        if (REFUSALS.includes(thrown.reason)) return conclude(work, "aborted");
      }
    }
  }

  #skipProcessed(thrown: unknown): undefined {
    if (!(thrown instanceof QuireError)) throw thrown;
    if (thrown.reason === "ALREADY_PROCESSED")
      this.#positions.set(Number(thrown.details["partition"]), Number(thrown.details["committed"]));
    return undefined;
  }
}

function conclude({ parts, onCommitted }: Work, outcome: "committed" | "aborted"): void {
  for (const { transaction } of parts) transaction.outcome = outcome;
  if (outcome === "committed") onCommitted?.();
}
