import { QuireError } from "../../src/base/errors.ts";
import type { PartitionLeaderMessage, RecordBatch, SubscribeRequest } from "../../src/wire/messages/messages.ts";
import type { Handlers } from "../../src/wire/method.ts";
import type { fetchService } from "../../src/wire/services.ts";
import { toStatus } from "../../src/wire/status.ts";
import { type FakeNode, offsetOf } from "./fake-cluster.ts";

interface Subscription {
  readonly topic: string;
  readonly partition: number;
  next: number;
  bytesLeft: number;
}

type Call = Parameters<Handlers<typeof fetchService>["Subscribe"]>[0];

/** The server's side of one Subscribe stream. */
export class FakeSubscriptions {
  readonly #broker: FakeNode;
  readonly #call: Call;
  readonly #subscriptions = new Map<number, Subscription>();
  #creditBytes = 0;
  #sentBytes = 0;

  constructor(broker: FakeNode, call: Call) {
    this.#broker = broker;
    this.#call = call;
    broker.subscribeStreams += 1;
    const pump = (): void => this.#pump();
    broker.cluster.readers.add(pump);
    const heartbeat = setInterval(() => {
      if (!broker.isSilent) call.write({ step: "heartbeat", heartbeat: {} });
      pump();
    }, broker.heartbeatMs);
    call.on("data", (request: SubscribeRequest) => this.#receive(request));
    call.on("error", () => {});
    call.on("end", () => call.end());
    call.on("cancelled", () => {
      broker.cluster.readers.delete(pump);
      clearInterval(heartbeat);
    });
  }

  #receive(request: SubscribeRequest): void {
    if (request.step === "credit") this.#creditBytes = request.credit.totalBytes;
    else if (request.step === "remove") this.#remove(request.remove.subscriptionId);
    else if (request.step === "add") {
      const { subscriptionId, topic, partition, position, maxBytes } = request.add;
      try {
        const log = this.#broker.cluster.partition(topic, partition);
        const offset = offsetOf(log, position);
        if (log.leader !== this.#broker.nodeId)
          throw new QuireError("NOT_LEADER", `broker ${this.#broker.nodeId} does not lead`);
        if (offset < log.logStart || offset > log.nextOffset)
          throw new QuireError(
            "OFFSET_OUT_OF_RANGE",
            `offset ${offset} is not in ${log.logStart} to ${log.nextOffset}`,
          );
        this.#subscriptions.set(subscriptionId, {
          topic,
          partition,
          next: offset,
          bytesLeft: maxBytes || Number.POSITIVE_INFINITY,
        });
        this.#broker.subscriptionsStarted += 1;
        if (!this.#broker.isSilent)
          this.#call.write({
            step: "started",
            started: { subscriptionId, offset, leader: this.#leader(topic, partition) },
          });
      } catch (error) {
        this.#call.write({
          step: "end",
          end: { subscriptionId, error: toStatus(error as QuireError), leader: this.#leader(topic, partition) },
        });
      }
    }
    this.#pump();
  }

  #remove(subscriptionId: number): void {
    this.#subscriptions.delete(subscriptionId);
    if (!this.#broker.isSilent) this.#call.write({ step: "end", end: { subscriptionId } });
  }

  #leader(topic: string, partition: number): PartitionLeaderMessage | null {
    return this.#broker.cluster.topics.has(topic) && this.#broker.staleMetadata === undefined
      ? this.#broker.cluster.hint(topic, partition)
      : null;
  }

  #pump(): void {
    if (this.#broker.isSilent) return;
    for (const [subscriptionId, subscription] of this.#subscriptions) {
      const log = this.#broker.cluster.topics.get(subscription.topic)?.partitions[subscription.partition];
      if (log === undefined || log.leader !== this.#broker.nodeId) {
        this.#subscriptions.delete(subscriptionId);
        const error =
          log === undefined
            ? new QuireError("TOPIC_NOT_FOUND", "the topic was deleted")
            : new QuireError("NOT_LEADER", "another broker leads the partition");
        this.#call.write({
          step: "end",
          end: {
            subscriptionId,
            error: toStatus(error),
            leader: this.#leader(subscription.topic, subscription.partition),
          },
        });
        continue;
      }
      for (const batch of log.batches) {
        if (batch.baseOffset + batch.recordCount <= subscription.next || subscription.bytesLeft <= 0) continue;
        if (this.#sentBytes >= this.#creditBytes) return;
        this.#send(
          subscriptionId,
          this.#broker.sendsDuplicates ? [batch, log.batches[0] ?? batch] : [batch],
          log.nextOffset,
        );
        subscription.bytesLeft -= batch.body.length;
        subscription.next = batch.baseOffset + batch.recordCount;
      }
      const [first] = log.batches;
      if (first !== undefined && subscription.bytesLeft > 0 && subscription.next < log.nextOffset) {
        // A batch without records leads the client past a gap at the end.
        this.#send(
          subscriptionId,
          [{ ...first, baseOffset: log.nextOffset, recordCount: 0, body: Buffer.alloc(0), crc32: 0 }],
          log.nextOffset,
        );
        subscription.next = log.nextOffset;
      }
    }
  }

  #send(subscriptionId: number, batches: RecordBatch[], highWatermark: number): void {
    for (const batch of batches) this.#sentBytes += batch.body.length;
    this.#broker.sentBytes += batches.reduce((sum, batch) => sum + batch.body.length, 0);
    this.#call.write({ step: "batches", batches: { subscriptionId, batches, highWatermark } });
  }
}
