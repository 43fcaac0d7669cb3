import { toQuireError } from "../../base/errors.js";
import type { Clock, Logger } from "../../base/ports.js";
import type { Metadata } from "../connection/metadata.js";
import { listQueues } from "../queue/queue.js";
import type { JobPlace } from "../queue/queue-description.js";
import type { Topic } from "../topic.js";

/** Requests are often cancelled together. Those within this time share one lookup of the groups. */
const LOOKUP_MS = 1_000;

/** Cancels requests in the queue groups of their topic, whose names a requester does not know. */
export class Canceller {
  readonly #metadata: Metadata;
  readonly #clock: Clock;
  readonly #logger: Logger;
  /** By topic. */
  readonly #lookups = new Map<string, Promise<readonly { readonly group: string }[]>>();

  constructor(metadata: Metadata, clock: Clock, logger: Logger) {
    this.#metadata = metadata;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Never rejects: the requester has its answer already, and the deadline still ends the request. */
  async cancel(topic: Pick<Topic<unknown>, "name" | "queue">, place: JobPlace): Promise<void> {
    try {
      await Promise.all((await this.#groupsOf(topic.name)).map(({ group }) => topic.queue(group).cancel(place)));
    } catch (thrown) {
      this.#logger.warn(
        { topic: topic.name, error: toQuireError(thrown) },
        "a request could not be cancelled; it may run until its deadline",
      );
    }
  }

  #groupsOf(topic: string): Promise<readonly { readonly group: string }[]> {
    let lookup = this.#lookups.get(topic);
    if (lookup === undefined) {
      lookup = listQueues(this.#metadata, { topic });
      this.#lookups.set(topic, lookup);
      this.#clock.after(LOOKUP_MS, () => this.#lookups.delete(topic));
    }
    return lookup;
  }
}
