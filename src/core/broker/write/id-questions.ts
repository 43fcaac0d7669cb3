import { QuireError } from "../../../base/errors.ts";
import type { Term } from "../../../base/ids.ts";
import { ancestorsOf } from "../../../base/topics/growth.ts";
import type { ProduceRequest } from "../data-plane-port.ts";
import type { InheritedIds } from "../queues/ids/inherited-ids.ts";
import type { QueuePartition } from "../queues/leader/queue-partition.ts";
import { refuseBatch } from "./admit-batch.ts";
import type { AppendTimes } from "./append-times.ts";
import { BatchWaitlists } from "./batch-waitlists.ts";
import type { Done } from "./pending-produce.ts";
import type { ProduceOptions } from "./produce-options.ts";

/**
 * The entrance for the batches of producers. In a partition with ancestors, a batch with job ids waits here until they
 * have described these ids. The questions of all batches travel at once, and the batches keep their order.
 */
export class IdQuestions {
  readonly #options: ProduceOptions;
  readonly #next: AppendTimes;
  readonly #waitlists: BatchWaitlists;

  constructor(options: ProduceOptions, next: AppendTimes) {
    this.#options = options;
    this.#next = next;
    this.#waitlists = new BatchWaitlists(options);
  }

  /** Has the contract of `DataPlane.produce`. */
  produce(request: ProduceRequest, done: Done): Term | undefined {
    const isWaiting = this.#waitlists.has(request);
    if (!isWaiting && !this.#mayInherit(request)) return this.#next.produce(request, done);
    let led: QueuePartition;
    let asked: Promise<InheritedIds | QuireError> | undefined;
    try {
      const { topic } = this.#options.partitions.serving(request);
      led = this.#options.queues.led(request);
      asked = request.jobs && led.ancestorIds.ask(topic, request.jobs);
    } catch (thrown) {
      refuseBatch(this.#options, request, thrown, done);
      return undefined;
    }
    if (!isWaiting && asked === undefined) return this.#next.produce(request, done);
    const write = (inherited: InheritedIds | QuireError | undefined, answer: Done): void => {
      if (inherited instanceof QuireError) throw inherited;
      this.#next.produce({ ...request, inherited, hasWaited: true }, afterReports(led, request, answer));
    };
    this.#waitlists.add({ request, replica: led.replica, prepare: () => asked, write }, done);
    return led.replica.term;
  }

  #mayInherit({ topic, partition, jobs }: ProduceRequest): boolean {
    const info = jobs && this.#options.view.topic(topic);
    if (info?.growths === undefined || ancestorsOf(info, partition).length === 0) return false;
    return jobs?.some(({ options }) => options?.jobId) === true;
  }
}

/** Delays the answer until the ancestors have replaced their jobs, so that none of these begins after it. */
const afterReports =
  (led: QueuePartition, { batch, timeoutMs }: ProduceRequest, done: Done): Done =>
  (outcome) => {
    const end = outcome instanceof Error || outcome.baseOffset < 0 ? 0 : outcome.baseOffset + batch.recordCount;
    if (led.state.idEffects.firstOwed >= end) done(outcome);
    else led.replacements.untilReported(end, timeoutMs).then(() => done(outcome), done);
  };
