import { setTimeout as sleep } from "node:timers/promises";
import { connect, type Quire, QuireError, type Topic } from "quiremq";
import { bytesOf, type KeySequence, type Kind, SendLedger } from "./send-ledger.ts";
import { STALL_MS, type Stall } from "./stalls.ts";

const PAUSE_MS = 10;
const PER_PAUSE = 4;
/**
 * The number of open sends at which a partition is skipped, so that an unreachable partition does not block the others.
 */
const PENDING_MAX = 500;
/** Longer than any fault, so that no send fails because of a timeout. */
const DELIVERY_TIMEOUT_MS = 120_000;
const KINDS: readonly Kind[] = ["at-least-once", "at-most-once", "once"];
const KEYS_PER_KIND = 2;

/**
 * A client that retries without idempotence, one that does not retry after an unknown outcome, and one with
 * idempotence.
 */
export type Clients = Readonly<Record<Kind, Quire>>;

export async function connectClients(brokers: readonly string[]): Promise<Clients> {
  const options = { brokers, deliveryTimeoutMs: DELIVERY_TIMEOUT_MS, sendsWaitingMax: 100_000 };
  return {
    "at-least-once": await connect({ ...options, idempotence: false }),
    "at-most-once": await connect({ ...options, idempotence: false, retryUnknown: false }),
    once: await connect(options),
  };
}

interface PartitionActivity {
  lastAcknowledgedMs: number;
  longestGapMs: number;
  /** The wall time of the last acknowledgement. Unlike `lastAcknowledgedMs`, it is never reset. */
  progressAtMs: number;
  /** When the newest acknowledged record was sent. */
  servedMs: number;
  pending: number;
}

/** Sends numbered records to all partitions of a topic without a pause, and records their outcomes. */
export class Load {
  readonly ledger: SendLedger;
  readonly partitions: number;
  readonly #topics: Readonly<Record<Kind, Topic<Uint8Array>>>;
  readonly #activities: PartitionActivity[];
  readonly #stalls: Stall[] = [];
  readonly #running: Promise<void>;
  #pending = 0;
  #pauseMs = PAUSE_MS;
  #stopped = false;

  constructor(clients: Clients, topic: string, partitions: number) {
    this.partitions = partitions;
    this.#topics = {
      "at-least-once": clients["at-least-once"].topic(topic),
      "at-most-once": clients["at-most-once"].topic(topic),
      once: clients.once.topic(topic),
    };
    this.ledger = new SendLedger(sequences(partitions));
    const nowMs = performance.now();
    this.#activities = Array.from({ length: partitions }, () => ({
      lastAcknowledgedMs: nowMs,
      longestGapMs: 0,
      progressAtMs: Date.now(),
      servedMs: 0,
      pending: 0,
    }));
    this.#running = this.#run();
  }

  get topic(): Topic<Uint8Array> {
    return this.#topics["at-least-once"];
  }

  /** Starts a new measurement of the longest gap. */
  resetGaps(): void {
    const nowMs = performance.now();
    for (const activity of this.#activities) Object.assign(activity, { longestGapMs: 0, lastAcknowledgedMs: nowMs });
  }

  /** The longest time without an acknowledgement, in the worst partition. */
  get longestGapMs(): number {
    const nowMs = performance.now();
    return Math.max(
      ...this.#activities.map(({ longestGapMs, lastAcknowledgedMs }) =>
        Math.max(longestGapMs, nowMs - lastAcknowledgedMs),
      ),
    );
  }

  /** The times in which a partition has acknowledged nothing, including those that still last. */
  get stalls(): Stall[] {
    const lasting = this.#activities.flatMap((activity, partition) =>
      activity.pending > 0 ? this.#stallUntilNow(partition, activity) : [],
    );
    return [...this.#stalls, ...lasting];
  }

  /** Returns the partitions that have acknowledged no record sent after that time. */
  notServedSince(sinceMs: number): number[] {
    return this.#activities.flatMap(({ servedMs }, partition) => (servedMs > sinceMs ? [] : [partition]));
  }

  /** Divides the rate of records by `divisor` until `work` has ended. */
  async slowerDuring(divisor: number, work: () => Promise<void>): Promise<void> {
    this.#pauseMs = PAUSE_MS * divisor;
    try {
      await work();
    } finally {
      this.#pauseMs = PAUSE_MS;
    }
  }

  /** Stops sending. Resolves when all sends have an outcome. */
  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#running;
    while (this.#pending > 0) await sleep(PAUSE_MS);
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      for (let sent = 0; sent < PER_PAUSE; sent++) this.#sendNext();
      await sleep(this.#pauseMs);
    }
  }

  #stallUntilNow(partition: number, { progressAtMs: fromMs }: PartitionActivity): Stall[] {
    const toMs = Date.now();
    return toMs - fromMs < STALL_MS ? [] : [{ partition: `${this.topic.name}/${partition}`, fromMs, toMs }];
  }

  #sendNext(): void {
    const sequence = this.ledger.sequenceOf(this.ledger.size);
    const activity = this.#activities[sequence?.partition ?? -1];
    if (sequence === undefined || activity === undefined) return;
    const number = this.ledger.add();
    if (activity.pending >= PENDING_MAX) return this.ledger.skip(number);
    this.#pending += 1;
    activity.pending += 1;
    const sentMs = performance.now();
    this.#topics[sequence.kind]
      .send(bytesOf(number), { key: sequence.key, partition: sequence.partition, headers: { number: String(number) } })
      .then(
        ({ offset }) => {
          this.ledger.acknowledge(number, offset);
          const nowMs = performance.now();
          activity.longestGapMs = Math.max(activity.longestGapMs, nowMs - activity.lastAcknowledgedMs);
          activity.lastAcknowledgedMs = nowMs;
          this.#stalls.push(...this.#stallUntilNow(sequence.partition, activity));
          activity.progressAtMs = Date.now();
          activity.servedMs = Math.max(activity.servedMs, sentMs);
        },
        (error: unknown) => {
          const reason = error instanceof QuireError ? error.reason : String(error);
          this.ledger.reject(number, reason === "WRITE_OUTCOME_UNKNOWN", reason);
        },
      )
      .finally(() => {
        this.#pending -= 1;
        activity.pending -= 1;
      })
      .catch(() => undefined);
  }
}

function sequences(partitions: number): KeySequence[] {
  return Array.from({ length: KEYS_PER_KIND }, (_, at) => at).flatMap((at) =>
    KINDS.flatMap((kind) =>
      Array.from({ length: partitions }, (_, partition) => ({ key: `${kind}-${partition}-${at}`, partition, kind })),
    ),
  );
}
