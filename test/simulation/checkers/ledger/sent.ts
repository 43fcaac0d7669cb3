export interface Place {
  readonly partition: number;
  readonly offset: number;
}

/** `plain` records of one key must stay in order. A `remote` job is due long after the run. */
export type Kind = "plain" | "tombstone" | "delayed" | "remote";

/** What the manual promises the writer of a record, and the options of the record. */
export interface Terms {
  /** Whether its key keeps its order through a growth. Otherwise only records in one partition have an order. */
  readonly followsFences?: boolean;
  /** Whether the log may have it several times, because its writer repeats it without idempotence. */
  readonly mayRepeat?: boolean;
  /** The same object for all records of one transaction. */
  readonly transaction?: object;
  /** Both count from a moment between the send and its answer. */
  readonly delayMs?: number | undefined;
  readonly expiresMs?: number | undefined;
  /** Whether the delay holds for every reader, because the record enters the log only when it is due. */
  readonly delaysAll?: boolean;
  /** Whether that depends on the readers of the topic. */
  readonly mayDelayAll?: boolean;
}

/** One record that a writer has tried to send. */
export class Sent {
  /** The key, or the job id. */
  readonly key: string;
  /** Unique in its topic. */
  readonly value: string;
  readonly kind: Kind;
  readonly terms: Terms;
  readonly sentMs: number;
  /** Only acknowledged records have a place in the order of their key, because the others may be written late. */
  outcome: "unknown" | "acknowledged" | "failed" = "unknown";
  acknowledgedMs = Number.POSITIVE_INFINITY;
  /** From the acknowledgement, or else from the final read of the logs. */
  place: Place | undefined;
  /** How often the logs have it. Known after their final read. */
  copies: number | undefined;
  readonly #now: () => number;

  constructor(fields: Pick<Sent, "key" | "value" | "kind" | "terms">, now: () => number) {
    this.key = fields.key;
    this.value = fields.value;
    this.kind = fields.kind;
    this.terms = fields.terms;
    this.sentMs = now();
    this.#now = now;
  }

  /** @param place absent if the protocol does not tell it */
  acknowledge(place?: Place): void {
    this.outcome = "acknowledged";
    this.acknowledgedMs = this.#now();
    this.place = place && { partition: place.partition, offset: place.offset };
  }

  /** The writer has learnt that the record is not written, and never will be. */
  fail(): void {
    this.outcome = "failed";
  }
}

export const nameOf = ({ value, place }: Pick<Sent, "value" | "place">): string =>
  place === undefined ? value : `${value} at ${place.partition}:${place.offset}`;

/** Yields each record that has an order, with the one before it. `all` are records of one key, as they were sent. */
export function* neighboursOf(all: readonly Sent[]): Iterable<readonly [Sent, Sent]> {
  const lastByPartition = new Map<number | undefined, Sent>();
  let last: Sent | undefined;
  for (const sent of all) {
    if (sent.outcome !== "acknowledged") continue;
    const followsFences = sent.terms.followsFences !== false;
    const earlier = followsFences ? last : sent.place && lastByPartition.get(sent.place.partition);
    if (earlier !== undefined) yield [earlier, sent];
    lastByPartition.set(sent.place?.partition, sent);
    last = sent;
  }
}
