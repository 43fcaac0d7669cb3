/** Sums the numbers of queues for the overview and the virtual hosts, in one pass over the shared statistics. */
import { type CountedQueue, queueDescriber } from "../../service/definitions/describe-queues.ts";
import { listObjects } from "../../service/definitions/list-objects.ts";
import { type ApiRequest, laneOf } from "./route.ts";

export class QueueSums {
  queues = 0;
  consumers = 0;
  #ready = 0;
  #unacknowledged = 0;
  #received = 0;
  #acknowledged = 0;
  #publishedPerSecond = 0;
  #deliveredPerSecond = 0;
  #acknowledgedPerSecond = 0;
  #lacksTotals = false;
  /** Whether the length of a queue is unknown. A stream has none. */
  lacksMessages = false;

  add(queue: CountedQueue): void {
    this.queues += 1;
    this.consumers += queue.consumers ?? 0;
    this.#ready += queue.ready ?? 0;
    this.#unacknowledged += queue.unacknowledged ?? 0;
    this.#received += queue.received ?? 0;
    this.#acknowledged += queue.acknowledged ?? 0;
    this.#publishedPerSecond += queue.publishedPerSecond ?? 0;
    this.#deliveredPerSecond += queue.deliveredPerSecond ?? 0;
    this.#acknowledgedPerSecond += queue.acknowledgedPerSecond ?? 0;
    this.#lacksTotals ||= queue.kind === "stored" && queue.received === undefined;
    this.lacksMessages ||= queue.kind !== "stream" && queue.ready === undefined;
  }

  get messages() {
    const ready = this.#ready;
    const unacknowledged = this.#unacknowledged;
    return { messages: ready + unacknowledged, messages_ready: ready, messages_unacknowledged: unacknowledged };
  }

  /** Leaves out an incomplete total, because monitoring tools would take its fall for a restart. */
  get messageStats() {
    return {
      ...(!this.#lacksTotals && { publish: this.#received, ack: this.#acknowledged }),
      publish_details: { rate: this.#publishedPerSecond },
      deliver_get_details: { rate: this.#deliveredPerSecond },
      ack_details: { rate: this.#acknowledgedPerSecond },
    };
  }
}

/** Calls `visit` with each queue that the caller may describe, in the virtual host of the path or in all. */
export async function visitQueues(request: ApiRequest, visit: (queue: CountedQueue) => void): Promise<void> {
  const { routing, statistics, vhost, call } = request;
  const queues = await listObjects(routing, "queue", vhost, call);
  const { describe } = await queueDescriber(routing, statistics, queues, call);
  await laneOf(request).each(queues, (queue) => visit(describe(queue)));
}
