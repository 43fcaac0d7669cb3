import { toQuireError } from "../../../../base/errors.ts";
import type { FlowRelative } from "../../../../base/queues/flow-link.ts";
import type { TopicPartition } from "../../../cluster/view.ts";
import type { LedQueuePartition } from "../leader/led-partition.ts";
import type { FlowJob, JobEnd } from "./flow-job.ts";
import { isGone } from "./flow-lookup.ts";
import { FLOW_MESSAGE_BYTES, jsonBytesOf } from "./flows-port.ts";

const RETRY_MS_MIN = 10;
const RETRY_MS_MAX = 500;

type Reports = Map<FlowJob, JobEnd>;

/**
 * Tells parents how their children in this partition have ended, until they acknowledge it. A partition without a
 * leader holds up no other.
 */
export class FlowReporter {
  readonly #partition: LedQueuePartition;
  readonly #onAcknowledged: (job: FlowJob) => void;
  /** By the partition of the parents. Each has one request in flight. */
  readonly #unsent = new Map<string, Reports>();
  /** Not replicated: a new leader repeats the reports of all jobs that are kept. */
  readonly #acknowledged = new WeakMap<FlowJob, JobEnd>();

  constructor(partition: LedQueuePartition, onAcknowledged: (job: FlowJob) => void) {
    this.#partition = partition;
    this.#onAcknowledged = onAcknowledged;
  }

  /** Returns whether the parent knows this end already. */
  report(job: FlowJob, end: JobEnd): boolean {
    const { parent } = job.link;
    if (parent == null || this.#acknowledged.get(job) === end) return true;
    const key = `${parent.topic}/${parent.partition}`;
    if (this.#unsent.get(key)?.set(job, end) !== undefined) return false;
    const reports = new Map([[job, end]]);
    this.#unsent.set(key, reports);
    this.#partition.services.clock.soon(() => void this.#run(key, parent, reports, RETRY_MS_MIN));
    return false;
  }

  async #run(key: string, to: TopicPartition, reports: Reports, firstRetryMs: number): Promise<void> {
    for (let retryMs = firstRetryMs; reports.size > 0 && this.#partition.isLed; retryMs = RETRY_MS_MIN) {
      if (await this.#sendSome(to, reports)) continue;
      this.#partition.services.clock.after(
        retryMs,
        () => void this.#run(key, to, reports, Math.min(2 * retryMs, RETRY_MS_MAX)),
      );
      return;
    }
    this.#unsent.delete(key);
  }

  /** Returns whether any report was acknowledged. */
  async #sendSome(to: TopicPartition, reports: Reports): Promise<boolean> {
    const sent: [FlowJob, JobEnd][] = [];
    let bytes = 0;
    for (const report of reports) {
      sent.push(report);
      bytes += jsonBytesOf(report[1]);
      if (bytes >= FLOW_MESSAGE_BYTES) break;
    }
    const again = new Set(await this.#send(to, sent));
    sent.forEach(([job, end], at) => {
      const newest = reports.get(job) as JobEnd;
      // A refused report moves to the end, because its parent may wait for the room that the other reports free.
      reports.delete(job);
      if (again.has(at) || newest !== end) reports.set(job, newest);
      if (again.has(at)) return;
      this.#acknowledged.set(job, end);
      this.#onAcknowledged(job);
    });
    return again.size < sent.length;
  }

  /** Returns the positions of the reports that are not acknowledged. */
  async #send(to: TopicPartition, sent: readonly [FlowJob, JobEnd][]): Promise<Iterable<number>> {
    const { topic, partition, services } = this.#partition;
    const reports = sent.map(
      ([{ link }, end]) => [[link.flowId, (link.parent as FlowRelative).node, link.node], end] as const,
    );
    try {
      return await services
        .queueCluster()
        .askFlows({ kind: "report", topic: to.topic, partition: to.partition, from: { topic, partition }, reports });
    } catch (thrown) {
      const error = toQuireError(thrown);
      services.logger.debug(
        { topic, partition, parentTopic: to.topic, why: error.message },
        "the ends of children did not reach their parents",
      );
      return isGone(error) ? [] : sent.keys();
    }
  }
}
