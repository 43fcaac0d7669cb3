import { QuireError } from "../../base/errors.ts";
import { queueLimits } from "../../base/limits.ts";
import type { Clock } from "../../base/ports.ts";
import { queueService } from "../../wire/services.ts";
import type { Metadata } from "../connection/metadata.ts";
import { type ChildJob, childJob } from "./flow-description.ts";
import type { JobPlace } from "./queue-description.ts";

interface Read {
  readonly offset: number;
  readonly children: ChildJob[];
  readonly resolve: (children: ChildJob[]) => void;
  readonly reject: (error: unknown) => void;
}

/** Fetches the children of a worker's jobs. The jobs of one partition share calls. @internal */
export class ChildrenReader {
  readonly #topic: string;
  readonly #metadata: Metadata;
  readonly #clock: Clock;
  /** By partition. Each list has one call in flight. */
  readonly #reads = new Map<number, Read[]>();

  constructor(topic: string, metadata: Metadata, clock: Clock) {
    this.#topic = topic;
    this.#metadata = metadata;
    this.#clock = clock;
  }

  read({ partition, offset }: JobPlace): Promise<ChildJob[]> {
    return new Promise((resolve, reject) => {
      const read = { offset, children: [], resolve, reject };
      if (this.#reads.get(partition)?.push(read) !== undefined) return;
      const reads = [read];
      this.#reads.set(partition, reads);
      this.#clock.soon(() => void this.#run(partition, reads));
    });
  }

  async #run(partition: number, reads: Read[]): Promise<void> {
    while (reads.length > 0) {
      const asked = reads.splice(0, queueLimits.jobsAtOnce);
      try {
        reads.unshift(...(await this.#fetch(partition, asked)));
      } catch (thrown) {
        for (const { reject } of asked) reject(thrown);
      }
    }
    this.#reads.delete(partition);
  }

  /** Returns the reads that need a further call. */
  async #fetch(partition: number, asked: readonly Read[]): Promise<Read[]> {
    const request = {
      topic: this.#topic,
      partition,
      offsets: asked.map(({ offset }) => offset),
      skip: asked[0]?.children.length,
    };
    const { parents } = await this.#metadata.calls.call(queueService.GetChildren, request, {});
    return asked.filter(({ offset, children, resolve, reject }, at) => {
      const page = parents[at];
      if (page === undefined) return true;
      children.push(...page.children.map(childJob));
      if (children.length < page.childCount) return true;
      if (page.forgotten) reject(forgotten(this.#topic, { partition, offset }));
      else resolve(children);
      return false;
    });
  }
}

const forgotten = (topic: string, { partition, offset }: JobPlace): QuireError =>
  new QuireError(
    "JOB_NOT_FOUND",
    `the children of job ${partition}:${offset} in topic ${topic} are no longer kept, ` +
      "because all queue groups of that time had finished the job; send the flow again",
  );
