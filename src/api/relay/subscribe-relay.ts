import { QuireError } from "../../base/errors.ts";
import { type NodeId, offset } from "../../base/ids.ts";
import { limits } from "../../base/limits.ts";
import type { BrokerInfo } from "../../core/cluster/view.ts";
import type {
  PartitionRead,
  PartitionReadEvents,
  PartitionReadRequest,
  ReadBatches,
  RemoteReads,
} from "../../server/routing/streams/follow/partition-read.ts";
import type { BrokerStream, BrokerStreams } from "../../wire/broker-streams.ts";
import type { SubscribeBatches, SubscribeRequest, SubscribeResponse } from "../../wire/messages/messages.ts";
import { fetchService } from "../../wire/services.ts";
import { fromStatus } from "../../wire/status.ts";
import { positionMessage } from "../offset-messages.ts";

type Streams = Pick<BrokerStreams<BrokerInfo>, "open">;

/**
 * Reads the partitions of other brokers over one Subscribe stream to each, as this broker's own call. A further stream
 * is opened only if one is full.
 */
export class SubscribeRelay implements RemoteReads {
  readonly #streams: Streams;
  readonly #open = new Set<RelayStream>();

  constructor(streams: Streams) {
    this.#streams = streams;
  }

  open(broker: BrokerInfo, request: PartitionReadRequest, events: PartitionReadEvents): PartitionRead {
    for (const stream of this.#open)
      if (stream.nodeId === broker.nodeId && !stream.isFull) return stream.add(request, events);
    const stream: RelayStream = new RelayStream(this.#streams, broker, () => this.#open.delete(stream));
    this.#open.add(stream);
    return stream.add(request, events);
  }
}

/** Always reads its messages, because each subscription has a credit of its own. */
class RelayStream {
  readonly nodeId: NodeId;
  readonly #stream: BrokerStream<SubscribeRequest>;
  readonly #closed: () => void;
  readonly #reads = new Map<number, PartitionReadEvents>();
  #lastId = 0;

  constructor(streams: Streams, broker: BrokerInfo, closed: () => void) {
    this.nodeId = broker.nodeId;
    this.#closed = closed;
    this.#stream = streams.open(broker, fetchService.Subscribe, {
      receive: (message) => this.#receive(message),
      ended: (error) => this.#ended(error),
    });
    this.#stream.send({ step: "credit", credit: { totalBytes: Number.MAX_SAFE_INTEGER } });
  }

  get isFull(): boolean {
    return this.#reads.size >= limits.subscriptionsPerStream;
  }

  add(
    { at: { topic, partition, uncommitted, rack }, from, creditBytes }: PartitionReadRequest,
    events: PartitionReadEvents,
  ): PartitionRead {
    const subscriptionId = ++this.#lastId;
    this.#reads.set(subscriptionId, events);
    this.#stream.send({
      step: "add",
      add: {
        subscriptionId,
        topic,
        partition,
        uncommitted,
        position: positionMessage(from),
        grantedBytes: creditBytes,
        ...(rack !== undefined && { rack }),
      },
    });
    return {
      grant: (bytes) => this.#stream.send({ step: "grant", grant: { subscriptionId, bytes } }),
      close: () => {
        if (this.#reads.delete(subscriptionId)) this.#stream.send({ step: "remove", remove: { subscriptionId } });
      },
    };
  }

  #receive(message: SubscribeResponse): void {
    if (message.step === "batches") this.#reads.get(message.batches.subscriptionId)?.batches(readOf(message.batches));
    else if (message.step === "started") {
      const { subscriptionId, offset: start, topicId, leader } = message.started;
      this.#reads.get(subscriptionId)?.started(offset(start), topicId, leader?.term);
    } else if (message.step === "end") {
      const { subscriptionId, error, leader } = message.end;
      const events = this.#reads.get(subscriptionId);
      this.#reads.delete(subscriptionId);
      events?.ended(error === null ? this.#lost() : fromStatus(error), leader?.topicId);
    } else if (message.step === "heartbeat" && this.#reads.size === 0) {
      this.#closed();
      this.#stream.cancel();
    }
  }

  #ended(error: QuireError | undefined): void {
    this.#closed();
    for (const [id, events] of this.#reads) {
      this.#reads.delete(id);
      events.ended(error ?? this.#lost(), undefined);
    }
  }

  #lost(): QuireError {
    return new QuireError("BROKER_UNREACHABLE", `broker ${this.nodeId} has ended a subscription`, {
      details: { nodeId: this.nodeId },
    });
  }
}

/** A last batch without records marks the end of a gap. */
function readOf({ batches, highWatermark }: SubscribeBatches): ReadBatches {
  const { baseOffset = 0, recordCount = 0 } = batches.at(-1) ?? {};
  return {
    batches: recordCount === 0 ? batches.slice(0, -1) : batches,
    nextOffset: offset(baseOffset + recordCount),
    readableOffset: offset(highWatermark),
  };
}
