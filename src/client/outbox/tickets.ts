import { QuireError } from "../../base/errors.ts";
import type { Quire } from "../quire.ts";
import { text } from "../shared/serializers.ts";
import type { Topic } from "../topic.ts";
import type { Transaction } from "../transaction/transaction.ts";

/** Two consecutive offsets in the ticket topic, which no other delivery has. */
export interface Ticket {
  readonly topicId: string;
  readonly offset: number;
}

/** `unknown`: a later ticket was used, or the ticket topic was replaced. */
export type TicketOutcome = "delivered" | "void" | "unknown";

/** The group's offset after a ticket was used, counted from the ticket's first offset. */
const STEP = { void: 1, delivered: 2 } as const;
/** Nobody reads tickets, and a group may commit offsets that retention has deleted. */
const RETENTION_MS = 3_600_000;

/**
 * Lets Quire accept each delivery at most once. The transaction of a delivery also moves the offset of a group past its
 * ticket, on the condition that the offset is not past it yet. Every repetition is therefore refused, by whichever
 * relay and however late, and the refusal tells the first outcome.
 *
 * Tickets come from Quire because a database restored from a backup would reuse the numbers of a SQL counter, and new
 * records would count as delivered. Also, a group cannot commit beyond the end of a partition. A named producer would
 * fence stale relays too, but needs a new client for each takeover and does not reveal a commit's outcome.
 *
 * A recreated ticket topic reuses its offsets, so the ticket and the group's name contain the topic's id. An old ticket
 * can repeat records, but cannot mark another delivery as done.
 */
export class Tickets {
  readonly #quire: Quire;
  readonly #topic: Topic<string>;
  readonly #signal: AbortSignal;

  private constructor(quire: Quire, topic: Topic<string>, signal: AbortSignal) {
    this.#quire = quire;
    this.#topic = topic;
    this.#signal = signal;
  }

  /** Creates the topic only if it is missing, because the audit log records a refused attempt. */
  static async open(quire: Quire, name: string, signal: AbortSignal): Promise<Tickets> {
    const topic = quire.topic(name, { serializer: text });
    const settings = {
      retentionMs: RETENTION_MS,
      segmentAgeMs: RETENTION_MS,
      cleanup: "delete",
      flush: "batch",
    } as const;
    await topic.describe({ signal }).catch((thrown: unknown) => {
      if (!(thrown instanceof QuireError && thrown.reason === "TOPIC_NOT_FOUND")) throw thrown;
      return topic.create({ partitions: 1, settings, ifNotExists: true, signal });
    });
    return new Tickets(quire, topic, signal);
  }

  /** Uses a transaction, which is durable whatever `acks` the client has. */
  async draw(): Promise<Ticket> {
    // The id is read first, so that an offset of a deleted topic never gets the id of its successor.
    const topicId = await this.#topicId();
    const append = (tx: Transaction): void =>
      Object.values(STEP).forEach(() => tx.send(this.#topic, "", { partition: 0 }));
    const [first, second] = (await this.#quire.transaction(append, { signal: this.#signal })).records;
    if (first === undefined || second?.offset !== first.offset + 1)
      throw new QuireError("CONFLICT", "another relay has drawn a ticket at the same time");
    return { topicId, offset: first.offset };
  }

  /**
   * Commits the records that `stage` adds, unless the ticket was used.
   *
   * @throws QuireError the errors of `Quire.transaction`
   */
  deliver(ticket: Ticket, stage: (tx: Transaction) => void): Promise<TicketOutcome> {
    return this.#use(ticket, "delivered", stage);
  }

  /** Makes sure that no relay delivers with this ticket from now on. One may have done so before. */
  void(ticket: Ticket): Promise<TicketOutcome> {
    return this.#use(ticket, "void", () => {});
  }

  async #use(
    { topicId, offset }: Ticket,
    wanted: keyof typeof STEP,
    stage: (tx: Transaction) => void,
  ): Promise<TicketOutcome> {
    const { name } = this.#topic;
    if (topicId !== (await this.#topicId())) return "unknown";
    // The topic can still be replaced before the commit. In a shared group, this ticket would then use up the new
    // topic's ticket with the same offset.
    const group = `${name}.${topicId}`;
    const run = (tx: Transaction): void => {
      stage(tx);
      tx.offset = {
        group,
        memberId: "",
        generation: 0,
        topic: name,
        partition: 0,
        firstOffset: offset,
        offset: offset + STEP[wanted],
      };
    };
    try {
      await this.#quire.transaction(run, { signal: this.#signal });
      return wanted;
    } catch (thrown) {
      if (!(thrown instanceof QuireError && thrown.reason === "ALREADY_PROCESSED")) throw thrown;
      const step = Number(thrown.details["committed"]) - offset;
      return step === STEP.delivered ? "delivered" : step === STEP.void ? "void" : "unknown";
    }
  }

  /**
   * Asks the cluster each time. A relay does not notice that the topic was replaced, and the new topic uses the same
   * offsets for other deliveries.
   */
  async #topicId(): Promise<string> {
    return (await this.#topic.describe({ signal: this.#signal })).topicId;
  }
}
