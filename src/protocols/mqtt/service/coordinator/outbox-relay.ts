import type { Author } from "../../../../base/access/authors.js";
import { WRITER_OWNER } from "../../../../base/access/producer-owner.js";
import { Fifo } from "../../../../base/algorithms/fifo.js";
import { countdown, ownCall } from "../../../../base/call-context.js";
import type { QuireError, Reason } from "../../../../base/errors.js";
import type { ReplicaSetId } from "../../../../base/ids.js";
import { limits } from "../../../../base/limits.js";
import { withBody } from "../../../../base/records/record-batch.js";
import { append } from "../../../../server/routing/append.js";
import { encodeRecords, sizeLimitsFor } from "../../../../server/routing/encode-batch.js";
import type { PlainRecord } from "../../../../server/routing/plain-record.js";
import { mayPublishAs } from "../../../../server/security/name-access.js";
import { jobOfExpiry } from "../../model/job-of-expiry.js";
import { MqttHeader } from "../../model/message-record.js";
import { mqttLimits } from "../../model/mqtt-limits.js";
import type { OutboxEntry } from "../../state/sessions/publish-outbox.js";
import type { OutboxBatch, StepOf } from "../../state/sessions/steps.js";
import type { ExchangeLink } from "../crossing/exchange-link.js";
import { newestPartitionAt } from "../feed/source-ranges.js";
import { preparedHome } from "../message-checks.js";
import { expected, retrying } from "../retrying.js";
import type { Leadership } from "./leadership.js";

const APPEND_MS_MAX = 3_000;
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
  readonly #leadership: Leadership;
  readonly #unsorted = new Fifo<number>();
  /** The entries behind the present batch of each source. */
  readonly #lanes = new Map<ReplicaSetId, Fifo<OutboxEntry>>();
  readonly #waiters = new Map<number, (() => void)[]>();
  #producer: { producerId: number; epoch: number };
  #isSorting = false;

  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    const { batches, entries, producer } = leadership.tables.outbox;
    this.#producer = { ...producer };
    const underway = new Set([...batches.values()].flatMap((outboxBatch) => outboxBatch.parcels));
    for (const outboxBatch of batches.values())
      this.#runLane(outboxBatch.source, new Fifo(), outboxBatch).catch(expected);
    for (const serial of entries.keys()) if (!underway.has(serial)) this.add(serial);
  }

  add(serial: number): void {
    this.#unsorted.push(serial);
    if (this.#isSorting) return;
    this.#isSorting = true;
    const { routing, signal } = this.#leadership;
    routing.clock.soon(() => void retrying(routing, signal, () => this.#sort()).catch(expected));
  }

  /** Calls `run` when these entries have left the outbox, possibly at once. */
  after(serials: Iterable<number>, run: () => void): void {
    const waiting = [...serials].filter((serial) => this.#leadership.tables.outbox.entries.has(serial));
    let left = waiting.length;
    if (left === 0) return run();
    const done = (): void => (--left === 0 ? run() : undefined);
    for (const serial of waiting)
      if (this.#waiters.get(serial)?.push(done) === undefined) this.#waiters.set(serial, [done]);
  }

  async #sort(): Promise<void> {
    const { routing, tables, signal } = this.#leadership;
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
    const lane = this.#lanes.get(source) ?? new Fifo();
    lane.push(pending);
    if (!this.#lanes.has(source)) this.#runLane(source, lane, undefined).catch(expected);
  }

  async #runLane(source: ReplicaSetId, lane: Fifo<OutboxEntry>, underway: OutboxBatch | undefined): Promise<void> {
    const { routing, writer, signal } = this.#leadership;
    this.#lanes.set(source, lane);
    if (underway !== undefined) await this.#deliver(underway);
    while (lane.size > 0) {
      const { exchange } = routing.mqtt;
      const crossed = exchange && (await this.#crossWills(exchange, this.#takeBatch(source, lane)));
      if (crossed?.length === 0) continue;
      await retrying(routing, signal, () => this.#ensureProducer());
      const outboxBatch = {
        source,
        parcels: crossed ?? this.#takeBatch(source, lane),
        producerId: this.#producer.producerId,
        epoch: ++this.#producer.epoch,
      };
      await writer.commit({ kind: "ship", ...outboxBatch });
      await this.#deliver(outboxBatch);
    }
    this.#lanes.delete(source);
  }

  /**
   * Returns the entries that no rule denies. Wills cross before their batch is committed, so a successor repeats them
   * instead of missing them. The other entries have crossed at their hosts.
   */
  async #crossWills(exchange: ExchangeLink, serials: readonly number[]): Promise<number[]> {
    const { routing, tables, signal } = this.#leadership;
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

  async #ensureProducer(): Promise<void> {
    if (this.#producer.producerId !== 0 && this.#producer.epoch < EPOCHS_MAX) return;
    const { producerId } = await this.#leadership.routing.mqtt.producerIds.take(WRITER_OWNER);
    this.#producer = { producerId, epoch: 0 };
  }

  #takeBatch(source: ReplicaSetId, lane: Fifo<OutboxEntry>): number[] {
    const { view, writer } = this.#leadership.routing;
    const { batchBytesMax } = sizeLimitsFor(
      { limits: writer.limits, view },
      view.partitionOf(source)?.topic.name ?? "",
    );
    const entries: number[] = [];
    // The third that base64 adds leaves room for the timestamps.
    let room = Math.min(mqttLimits.batchBytes, batchBytesMax);
    for (
      let next = lane.at(0);
      next !== undefined && (entries.length === 0 || next.record.length <= room);
      next = lane.at(0)
    ) {
      entries.push(next.serial);
      room -= next.record.length;
      lane.shift();
    }
    return entries;
  }

  async #deliver(outboxBatch: OutboxBatch): Promise<void> {
    const { routing, signal } = this.#leadership;
    const isFinal = ({ reason }: QuireError): boolean => FINAL.has(reason);
    const isAppended = await retrying(routing, signal, () => this.#append(outboxBatch), isFinal).catch(
      (thrown: unknown) => {
        if (expected(thrown).reason === "PRODUCER_FENCED") this.#producer.epoch = EPOCHS_MAX;
        return false;
      },
    );
    this.#finish({
      kind: "shipped",
      source: outboxBatch.source,
      parcels: outboxBatch.parcels,
      ...(!isAppended && { failure: "refused" }),
    });
  }

  /** Returns false if the source is deleted. */
  async #append({ source, parcels: entries, producerId, epoch }: OutboxBatch): Promise<boolean> {
    const { routing, tables, signal } = this.#leadership;
    const records = entries.map((serial): PlainRecord => {
      const { record, timestampMs } = tables.outbox.entries.get(serial) as OutboxEntry;
      const { key, value, headers } = routing.mqttBroker.records.decode(Buffer.from(record, "base64"));
      const expiry = routing.mqttBroker.strictMessages
        ? headers.find((header) => header.key === MqttHeader.expiry)
        : undefined;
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
    await append(
      routing,
      { ...at, topicId, acks: "quorum", batch, records },
      ownCall(countdown(routing.clock, APPEND_MS_MAX), signal),
    );
    return true;
  }

  #finish(step: StepOf<"shipped">): void {
    this.#leadership.writer.write(step, () => {
      for (const serial of step.parcels) {
        for (const done of this.#waiters.get(serial) ?? []) done();
        this.#waiters.delete(serial);
      }
    });
  }
}
