import { QuireError } from "../../../base/errors.ts";
import type { TransactionId } from "../../../base/transaction-id.ts";
import type { AdmittedTransaction } from "../transactions/transactions-port.ts";
import type { KafkaWriter } from "./id-steps.ts";

/** The answer holds only until the callback returns, so the callback must propose its entry at once. */
export type Admit = (outcome: AdmittedTransaction | QuireError) => void;

/**
 * The most writes of one producer that wait for an answer. After a refusal they ask one by one, so the work grows with
 * the square of their number.
 */
const WAITING_MAX = 1_000;

interface Waiter {
  readonly producer: KafkaWriter;
  readonly admit: Admit;
}

interface Question {
  /** In the order of their arrival. */
  readonly waiting: Waiter[];
  /** The highest epoch whose marker has arrived since the question was sent. */
  endedEpoch: number;
}

/**
 * Finds the transaction to which a batch or an offset of a Kafka producer belongs, for one participant during one term.
 * The first write of a transaction asks the coordinator, and the answer holds until the marker arrives. The writes of a
 * producer are admitted in the order of their arrival.
 */
export class Admissions {
  readonly #ask: (producer: KafkaWriter) => Promise<AdmittedTransaction | QuireError>;
  /** Both by producer id. */
  readonly #open = new Map<number, { readonly producer: KafkaWriter; readonly transaction: AdmittedTransaction }>();
  readonly #questions = new Map<number, Question>();

  /** @param ask never rejects */
  constructor(ask: (producer: KafkaWriter) => Promise<AdmittedTransaction | QuireError>) {
    this.#ask = ask;
  }

  admit(producer: KafkaWriter, admit: Admit): void {
    const question = this.#questions.get(producer.producerId);
    const open = this.#open.get(producer.producerId);
    if (question !== undefined && question.waiting.length >= WAITING_MAX) admit(tooManyWaiting());
    else if (question !== undefined) question.waiting.push({ producer, admit });
    else if (open !== undefined && isSame(open.producer, producer)) admit(open.transaction);
    else void this.#inquire({ producer, admit });
  }

  /** Must be called before a marker is proposed, so that nothing of its transaction follows it in the log. */
  close({ producerId, epoch }: TransactionId): void {
    const question = this.#questions.get(producerId);
    if (question !== undefined) question.endedEpoch = Math.max(question.endedEpoch, epoch);
    const open = this.#open.get(producerId);
    if (open !== undefined && open.transaction.epoch <= epoch) this.#open.delete(producerId);
  }

  async #inquire(first: Waiter): Promise<void> {
    const { producer } = first;
    const question: Question = { waiting: [], endedEpoch: -1 };
    this.#questions.set(producer.producerId, question);
    const answer = await this.#ask(producer);
    this.#questions.delete(producer.producerId);
    const outcome = answer instanceof QuireError || answer.epoch > question.endedEpoch ? answer : hasEnded();
    if (!(outcome instanceof QuireError)) this.#open.set(producer.producerId, { producer, transaction: outcome });
    first.admit(outcome);
    const isUnanswered = outcome instanceof QuireError && outcome.retry !== "never";
    // A refusal does not apply to the writes that came after the question, because their transaction may have begun
    // since.
    for (const waiter of question.waiting) {
      if (isUnanswered) waiter.admit(outcome);
      else this.admit(waiter.producer, waiter.admit);
    }
  }
}

/** Only the coordinator knows whether the producer was fenced, and tells it at its next attempt. */
const hasEnded = (): QuireError =>
  new QuireError("NOT_READY", "the transaction has ended while the write waited for its coordinator", {
    retryAfterMs: 20,
  });

const tooManyWaiting = (): QuireError =>
  new QuireError(
    "THROTTLED",
    `${WAITING_MAX} writes of this producer wait for its coordinator, which is the limit; try again in a moment`,
    {
      details: { limit: WAITING_MAX },
      retryAfterMs: 100,
    },
  );

const isSame = (a: KafkaWriter, b: KafkaWriter): boolean =>
  a.producerEpoch === b.producerEpoch && a.transactionalId === b.transactionalId;
