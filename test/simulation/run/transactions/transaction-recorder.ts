import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { CommittedRead, Instance, ProgramTransaction } from "../../checkers/transactions/transaction-history.ts";
import type { World } from "../../kernel/world.ts";
import { digestOf, type HistoryRecorder } from "../history-recorder.ts";
import type { TopicPlan } from "../plan.ts";

export interface Write {
  readonly topic: string;
  readonly partition: number;
  readonly value: Buffer;
}

export interface BeginOptions {
  readonly client: string;
  readonly random: RandomStream;
  /** The topics among which the records are spread, and their maximum number. */
  readonly topics: readonly TopicPlan[];
  readonly recordsMax: number;
  readonly source?: ProgramTransaction["source"];
  readonly instance?: Instance | undefined;
}

/** A transaction in the history, with the records that its program must write. */
export interface Begun {
  readonly transaction: ProgramTransaction;
  readonly writes: readonly Write[];
}

/** Records what the clients of a run with transactions do and read. */
export class TransactionRecorder {
  readonly transactions: ProgramTransaction[] = [];
  readonly reads: CommittedRead[] = [];
  readonly instances: Instance[] = [];
  readonly #world: World;
  readonly #plain: HistoryRecorder;

  constructor(world: World, plain: HistoryRecorder) {
    this.#world = world;
    this.#plain = plain;
  }

  /** Draws the records of a new transaction. */
  begin({ client, random, topics, recordsMax, source, instance }: BeginOptions): Begun {
    const name = `${client}-${this.transactions.length}`;
    const writes = Array.from({ length: 1 + random.below(recordsMax) }, (_, at): Write => {
      const topic = random.pick(topics) as TopicPlan;
      return { topic: topic.name, partition: random.below(topic.partitions), value: Buffer.from(`${name}-${at}`) };
    });
    const named = writes.map(({ topic, partition, value }) => ({
      partition: `${topic}/${partition}`,
      value: value.toString(),
    }));
    // The history of plain records ends with an uncommitted read, which may contain any number of copies.
    for (const write of named)
      this.#plain.send({
        ...write,
        client,
        digest: digestOf("", Buffer.from(write.value)),
        acks: "quorum",
        mayRepeat: true,
      })({ kind: "unknown" });
    const transaction: ProgramTransaction = {
      name,
      writes: named,
      source,
      instance,
      requestedAt: Number.POSITIVE_INFINITY,
      outcome: "aborted",
      offsets: undefined,
    };
    this.transactions.push(transaction);
    return { transaction, writes };
  }

  /** The program asks for the commit of a transaction. */
  requested({ transaction }: Begun): void {
    transaction.requestedAt = this.#world.nowMs;
    transaction.outcome = "unknown";
  }

  read(read: Omit<CommittedRead, "at">): void {
    this.reads.push({ ...read, at: this.#world.nowMs });
  }

  /** A new instance of the shared producer name starts. */
  startInstance(): Instance {
    const instance = { name: TRANSACTIONS_NAME, startedAt: this.#world.nowMs, knownAt: Number.POSITIVE_INFINITY };
    this.instances.push(instance);
    return instance;
  }

  /** The InitProducer of an instance has succeeded by now. */
  known(instance: Instance | undefined): void {
    if (instance !== undefined) instance.knownAt = Math.min(instance.knownAt, this.#world.nowMs);
  }
}

/** The producer name of all clients that fence each other's transactions. */
export const TRANSACTIONS_NAME = "transactor";
