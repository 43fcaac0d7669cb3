import type { Author } from "../../../../base/access/authors.ts";
import { WRITER_OWNER } from "../../../../base/access/producer-owner.ts";
import { Fifo } from "../../../../base/algorithms/fifo.ts";
import type { QuireError, Reason } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { limits } from "../../../../base/limits.ts";
import { withBody } from "../../../../base/records/record-batch.ts";
import { encodeRecords, sizeLimitsFor } from "../../../../server/routing/encode-batch.ts";
import type { PlainRecord } from "../../../../server/routing/plain-record.ts";
import { mayPublishAs } from "../../../../server/security/name-access.ts";
import { jobOfExpiry } from "../../model/job-of-expiry.ts";
import { MqttHeader } from "../../model/message-record.ts";
import { mqttLimits } from "../../model/mqtt-limits.ts";
import type { OutboxEntry } from "../../state/sessions/publish-outbox.ts";
import { messagesOf, type OutboxBatch, type Step, type StepOf } from "../../state/sessions/steps.ts";
import type { ExchangeLink } from "../crossing/exchange-link.ts";
import { newestPartitionAt } from "../feed/source-ranges.ts";
import { preparedHome } from "../message-checks.ts";
import { expected, retrying } from "../retrying.ts";
import { appendBatch } from "./append-batch.ts";
import type { Coordination } from "./coordination.ts";

/** The producer is replaced after this many batches. */
const EPOCHS_MAX = limits.sequenceMax >>> 1;
/**
 * Hosts check the sizes, so these follow only if a topic's limits were lowered since. Without logins, any client can
 * also fence the producer.
 */
const FINAL: ReadonlySet<Reason> = new Set(["RECORD_TOO_LARGE", "BATCH_TOO_LARGE", "INVALID_FIELD", "PRODUCER_FENCED"]);

/**
 * Appends the entries of the outbox once. A batch is committed before it leaves, so a successor repeats the identical
 * batch.
 */
export class OutboxRelay {
  readonly #coordination: Coordination;
  readonly #unsorted = new Fifo<number>();
  /** The entries behind the present batch of each source. */
  readonly #waitlists = new Map<ReplicaSetId, Fifo<OutboxEntry>>();
  readonly #waiters = new Map<number, (() => void)[]>();
  #producer: { producerId: number; epoch: number };
  #isSorting = false;

  constructor(coordination: Coordination) {
    this.#coordination = coordination;
    const { batches, entries, producer } = coordination.tables.outbox;
    this.#producer = { ...producer };
    const underway = new Set([...batches.values()].flatMap((outboxBatch) => outboxBatch.parcels));
    for (const outboxBatch of batches.values())
      this.#runWaitlist(outboxBatch.source, new Fifo(), outboxBatch).catch(expected);
    for (const serial of entries.keys()) if (!underway.has(serial)) this.add(serial);
  }

  add(serial: number): void {
    this.#unsorted.push(serial);
    if (this.#isSorting) return;
    this.#isSorting = true;
    const { routing, signal } = this.#coordination;
    routing.clock.soon(() => void retrying(routing, signal, () => this.#sort()).catch(expected));
  }

  /**
   * Begins the batches of the messages that these steps receive, in the same log entry, which saves them a commit. A
   * message that could overtake an earlier one is left to its waitlist.
   */
  shipWith(steps: readonly Step[]): void {
    const { mqtt } = this.#coordination.routing;
    if (this.#unsorted.size > 0) return;
    const early = new Map<ReplicaSetId, { readonly receives: number[]; room: number }>();
    const messages = steps.flatMap((step) => (step.kind === "receive" ? messagesOf(step) : []));
    for (const [at, { parcel }] of messages.entries()) {
      const source = mqtt.mappings.targetOf(parcel.name, Buffer.from(parcel.name))?.id;
      if (source === undefined || parcel.caller !== undefined) break;
      if (this.#waitlists.has(source)) continue;
      const batch = early.getOrInsertComputed(source, () => ({ receives: [], room: this.#batchChars(source) }));
      batch.room -= parcel.record.length;
      if (batch.room >= 0) batch.receives.push(at);
    }
    for (const [source, { receives }] of early)
      if (receives.length > 0 && this.#hasProducer()) this.#shipEarly(source, receives);
  }

  #shipEarly(source: ReplicaSetId, receives: readonly number[]): void {
    const { writer, tables } = this.#coordination;
    const waitlist = new Fifo<OutboxEntry>();
    this.#waitlists.set(source, waitlist);
    const { producerId } = this.#producer;
    writer.write({ kind: "ship", source, parcels: [], receives, producerId, epoch: ++this.#producer.epoch }, () => {
      const underway = tables.outbox.batches.get(source);
      // `#unsorted` has only the entries of this log entry, and their sorting begins in a later turn.
      const shipped = new Set(underway?.parcels);
      for (let left = this.#unsorted.size; left > 0; left--) {
        const serial = this.#unsorted.shift() as number;
        if (!shipped.has(serial)) this.#unsorted.push(serial);
      }
      this.#runWaitlist(source, waitlist, underway).catch(expected);
    });
  }

  /** Calls `run` when these entries are appended or have left the outbox, possibly at once. */
  after(serials: Iterable<number>, run: () => void): void {
    const waiting = [...serials].filter((serial) => this.#coordination.tables.outbox.entries.has(serial));
    let left = waiting.length;
    if (left === 0) return run();
    const done = (): void => (--left === 0 ? run() : undefined);
    for (const serial of waiting)
      if (this.#waiters.get(serial)?.push(done) === undefined) this.#waiters.set(serial, [done]);
  }

  async #sort(): Promise<void> {
    const { routing, tables, signal } = this.#coordination;
    const { mappings } = routing.mqtt;
    for (let serial = this.#unsorted.at(0); serial !== undefined && !signal.aborted; serial = this.#unsorted.at(0)) {
      const pending = tables.outbox.entries.get(serial) as OutboxEntry;
      const isDenied = (): boolean => !mayPublishAs(routing, pending.caller as Author | undefined, pending, mappings);
      // The host may have known newer rules.
      if (isDenied()) await mappings.catchUp();
      const { id } =
        mappings.targetOf(pending.name, Buffer.from(pending.name)) ?? (await preparedHome(routing, pending.name));
      this.#unsorted.shift();
      if (isDenied()) this.#finish({ kind: "shipped", parcels: [serial], failure: "denied" });
      else this.#enqueue(id, pending);
      // A lost host leaves the wills of all its devices.
      const turn = routing.scheduler.of({}).pace();
      if (turn !== undefined) await turn;
    }
    this.#isSorting = false;
  }

  #enqueue(source: ReplicaSetId, pending: OutboxEntry): void {
    const waitlist = this.#waitlists.get(source) ?? new Fifo();
    waitlist.push(pending);
    if (!this.#waitlists.has(source)) this.#runWaitlist(source, waitlist, undefined).catch(expected);
  }

  async #runWaitlist(
    source: ReplicaSetId,
    waitlist: Fifo<OutboxEntry>,
    underway: OutboxBatch | undefined,
  ): Promise<void> {
    const { routing, writer, signal } = this.#coordination;
    this.#waitlists.set(source, waitlist);
    if (underway !== undefined) await this.#deliver(underway);
    while (waitlist.size > 0) {
      const { exchange } = routing.mqtt;
      const crossed = exchange && (await this.#crossWills(exchange, this.#takeBatch(source, waitlist)));
      if (crossed?.length === 0) continue;
      await retrying(routing, signal, () => this.#ensureProducer());
      const outboxBatch = {
        source,
        parcels: crossed ?? this.#takeBatch(source, waitlist),
        producerId: this.#producer.producerId,
        epoch: ++this.#producer.epoch,
      };
      await writer.commit({ kind: "ship", ...outboxBatch });
      await this.#deliver(outboxBatch);
    }
    this.#waitlists.delete(source);
  }

  /**
   * Returns the entries that no rule denies. Wills cross before their batch is committed, so a successor repeats them
   * instead of missing them. The other entries have crossed at their hosts.
   */
  async #crossWills(exchange: ExchangeLink, serials: readonly number[]): Promise<number[]> {
    const { routing, tables, signal } = this.#coordination;
    const outcomes: (Promise<boolean | QuireError> | true)[] = [];
    await routing.scheduler.of({}).each(serials, (serial) => {
      const entry = tables.outbox.entries.get(serial);
      outcomes.push(entry?.packetId !== 0 || exchange.sendWill(entry, signal).catch(expected));
    });
    const areAllowed = await Promise.all(outcomes);
    signal.throwIfAborted();
    const denied = serials.filter((_, at) => areAllowed[at] === false);
    if (denied.length > 0) this.#finish({ kind: "shipped", parcels: denied, failure: "denied" });
    return serials.filter((_, at) => areAllowed[at] !== false);
  }

  #hasProducer(): boolean {
    return this.#producer.producerId !== 0 && this.#producer.epoch < EPOCHS_MAX;
  }

  async #ensureProducer(): Promise<void> {
    if (this.#hasProducer()) return;
    const { producerId } = await this.#coordination.routing.mqtt.producerIds.take(WRITER_OWNER);
    this.#producer = { producerId, epoch: 0 };
  }

  /** The size of a batch in base64. The third that base64 adds leaves room for the timestamps. */
  #batchChars(source: ReplicaSetId): number {
    const { view, writer } = this.#coordination.routing;
    const { batchBytesMax } = sizeLimitsFor(
      { limits: writer.limits, view },
      view.partitionOf(source)?.topic.name ?? "",
    );
    return Math.min(mqttLimits.batchBytes, batchBytesMax);
  }

  #takeBatch(source: ReplicaSetId, waitlist: Fifo<OutboxEntry>): number[] {
    const entries: number[] = [];
    let room = this.#batchChars(source);
    for (
      let next = waitlist.at(0);
      next !== undefined && (entries.length === 0 || next.record.length <= room);
      next = waitlist.at(0)
    ) {
      entries.push(next.serial);
      room -= next.record.length;
      waitlist.shift();
    }
    return entries;
  }

  async #deliver(outboxBatch: OutboxBatch): Promise<void> {
    const { routing, tables, signal } = this.#coordination;
    const isFinal = ({ reason }: QuireError): boolean => FINAL.has(reason);
    const isAppended = await retrying(routing, signal, () => this.#append(outboxBatch), isFinal).catch(
      (thrown: unknown) => {
        if (expected(thrown).reason === "PRODUCER_FENCED") this.#producer.epoch = EPOCHS_MAX;
        return false;
      },
    );
    const { source, parcels } = outboxBatch;
    if (!isAppended) return this.#finish({ kind: "shipped", source, parcels, failure: "refused" });
    if (parcels.some((serial) => tables.outbox.entries.get(serial)?.packetId === 0))
      return this.#finish({ kind: "shipped", source, parcels });
    // PUBREC need not wait for this step: a successor that lacks it repeats the identical batch, which is not stored
    // again. The step shares the entry of the PUBRELs.
    this.#finish({ kind: "shipped", source, parcels }, { mayLinger: true });
    if (!signal.aborted) this.#wake(parcels);
  }

  /** Returns false if the source is deleted. */
  async #append({ source, parcels: entries, producerId, epoch }: OutboxBatch): Promise<boolean> {
    const { routing, tables, signal } = this.#coordination;
    const records = entries.map((serial): PlainRecord => {
      const { record, timestampMs } = tables.outbox.entries.get(serial) as OutboxEntry;
      const { key, value, headers } = routing.mqttBroker.records.decode(Buffer.from(record, "base64"));
      const expiry = headers.find((header) => header.key === MqttHeader.expiry);
      return {
        key: key as Buffer,
        value: value as Buffer,
        headers,
        timestampMs,
        job: jobOfExpiry(expiry && Number(expiry.value.toString())),
      };
    });
    const at = await newestPartitionAt(routing, source);
    const topicId = routing.view.partitionOf(source)?.topic.topicId;
    if (at === undefined || topicId === undefined) return false;
    const plain = encodeRecords(records, 0);
    const batch = withBody(plain, plain.body, { producerId, producerEpoch: epoch, baseSequence: 0 });
    await appendBatch(routing, source, { ...at, topicId, acks: "quorum", batch, records }, signal);
    return true;
  }

  #finish(step: StepOf<"shipped">, { mayLinger = false } = {}): void {
    this.#coordination.writer.write(step, () => this.#wake(step.parcels), { mayLinger });
  }

  #wake(serials: readonly number[]): void {
    for (const serial of serials) {
      for (const done of this.#waiters.get(serial) ?? []) done();
      this.#waiters.delete(serial);
    }
  }
}
