import type { CallContext } from "../../../base/call-context.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import { belongsTo, type HalfMessage } from "../state/half-messages-port.ts";

export type Sender = Pick<HalfMessage, "user" | "clientId" | "producerGroup">;

/** A connected client that can be asked for the outcome of a half message. */
export interface LiveProducer {
  readonly clientId: string;
  readonly call: CallContext;
  /** Whether it may know the transactions of this sender, judging by the topics or groups that it has announced. */
  knows(topic: string, sender: Sender): boolean;
  /** Returns false if the question could not be sent. */
  ask(at: TopicPartition, message: HalfMessage): boolean;
}

const CANDIDATES_MAX = 100;

export const userOf = ({ caller }: CallContext): string => caller.principal ?? "";

/**
 * The producers that are connected to this broker. Each has a stream or a connection, whose limits bound their number.
 */
export class LiveProducers {
  readonly #producers = new Set<LiveProducer>();

  /** The returned function removes the producer. */
  add(producer: LiveProducer): () => void {
    this.#producers.add(producer);
    return () => void this.#producers.delete(producer);
  }

  /**
   * Returns the client ids of producers that may be asked about the messages of a sender. The sender itself is never
   * left out.
   */
  candidates(topic: string, sender: Sender): string[] {
    const ids = [...this.#producers]
      .filter((producer) => mayAsk(producer, topic, sender))
      .map(({ clientId }) => clientId);
    return [...new Set(ids)].filter((clientId, at) => at < CANDIDATES_MAX || clientId === sender.clientId);
  }

  /** Uses the client's newest stream, because an older one may have broken unnoticed. */
  check(at: TopicPartition, clientId: string, message: HalfMessage): boolean {
    return (
      [...this.#producers]
        .findLast((producer) => producer.clientId === clientId && mayAsk(producer, at.topic, message))
        ?.ask(at, message) === true
    );
  }
}

const mayAsk = ({ call, knows }: LiveProducer, topic: string, sender: Sender): boolean =>
  knows(topic, sender) &&
  belongsTo(sender, userOf(call)) &&
  call.permissions?.allows({ operation: "write", resource: "topic", name: topic }) !== false;
