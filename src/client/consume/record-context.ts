import { QuireError } from "../../base/errors.ts";
import type { TransactionalContext } from "../handlers/handler.ts";
import type { ReceivedRecord } from "../read/received-record.ts";
import { notTransactional, Transaction } from "../transaction/transaction.ts";
import type { PartitionCommits } from "./partition-commits.ts";

/** The second argument of one handler call. */
export class RecordContext implements TransactionalContext {
  readonly signal: AbortSignal;
  readonly attempt: number;
  readonly topic: string;
  readonly #offset: number;
  readonly #commits: PartitionCommits | undefined;
  readonly #tx: Transaction | undefined;

  /** @param means what the handler commits or sends with, if anything */
  constructor(
    signal: AbortSignal,
    { topic, offset }: ReceivedRecord<unknown>,
    attempt: number,
    means: PartitionCommits | Transaction | undefined,
  ) {
    this.signal = signal;
    this.attempt = attempt;
    this.topic = topic;
    this.#offset = offset;
    if (means instanceof Transaction) this.#tx = means;
    else this.#commits = means;
  }

  get tx(): Transaction {
    if (this.#tx === undefined) throw notTransactional("consume");
    return this.#tx;
  }

  async commit(): Promise<void> {
    if (this.#tx !== undefined)
      throw new QuireError("UNSUPPORTED", "a transactional consumer commits by itself; do not call commit");
    if (this.#commits === undefined)
      throw new QuireError(
        "UNSUPPORTED",
        'commits are automatic; use consume with commit: "manual" to commit yourself',
      );
    await this.#commits.commit(this.#offset + 1);
  }
}
