import { QuireError } from "../../base/errors.ts";
import { transactionName } from "../../base/transaction-id.ts";
import { transactionService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";

/** A transaction that is open in some partition, whose readers wait for it. */
export interface OpenTransaction {
  /** The id of its producer and its epoch, for example `1007-42`. */
  readonly id: string;
  /** The program that has begun it: usually a host name and a process id. Empty if it is unknown. */
  readonly description: string;
  /** The time in milliseconds since its first write. */
  readonly openMs: number;
  /** The cluster aborts the transaction when `openMs` reaches this. Undefined if it is unknown. */
  readonly timeoutMs: number | undefined;
  /** The number of records that it has written. */
  readonly records: number;
  readonly partitionCount: number;
  /** The first 20 of the partitions in which it is open. */
  readonly partitions: readonly { readonly topic: string; readonly partition: number }[];
}

export interface TransactionList {
  /** The oldest open transactions, at most 100. */
  readonly open: readonly OpenTransaction[];
  /** The number of open transactions. Above 100, it is a lower bound. */
  readonly total: number;
  /** The node ids of the brokers that did not answer. The partitions that they lead are missing. */
  readonly unreportedBrokers: readonly number[];
  /**
   * For how many milliseconds transactions have held up the readers of a partition in the last one to two minutes, on
   * the broker where it is longest. `count` is the number of such waits. Undefined if there was none.
   */
  readonly held: { readonly count: number; readonly p50Ms: number; readonly p99Ms: number } | undefined;
}

const ID = /^([1-9]\d{0,14})-(\d{1,10})$/;

/** Lists and aborts the open transactions of all programs. `Quire.transactions` returns this object. */
export class Transactions {
  readonly #metadata: Metadata;
  readonly #adminTimeoutMs: number;

  /** @internal */
  constructor(metadata: Metadata, adminTimeoutMs: number) {
    this.#metadata = metadata;
    this.#adminTimeoutMs = adminTimeoutMs;
  }

  async list(limits: CallLimits = {}): Promise<TransactionList> {
    const answer = await this.#metadata.calls.call(transactionService.ListTransactions, {}, limits);
    const { transactions, total, unreportedBrokers, recentlyEnded, holdMsP50, holdMsP99 } = answer;
    return {
      open: transactions.map(
        ({ producerId, epoch, timeoutMs, description, openMs, records, partitionCount, partitions }) => {
          return {
            id: transactionName({ producerId, epoch }),
            description,
            openMs,
            timeoutMs: timeoutMs || undefined,
            records,
            partitionCount,
            partitions,
          };
        },
      ),
      total,
      unreportedBrokers,
      held: recentlyEnded === 0 ? undefined : { count: recentlyEnded, p50Ms: holdMsP50, p99Ms: holdMsP99 },
    };
  }

  /**
   * Aborts a transaction. Its readers go on within a moment. Returns `committed` if the transaction was committed
   * before. Take `id` from `list`: the abort also ends all lower epochs of the producer, even those that have not begun
   * yet.
   *
   * @throws QuireError INVALID_FIELD, PRODUCER_NOT_FOUND
   */
  async abort(id: string, limits: CallLimits = {}): Promise<"aborted" | "committed"> {
    const [, producerId, epoch] = ID.exec(id)?.map(Number) ?? [];
    if (producerId === undefined || epoch === undefined || epoch >= 2 ** 31) {
      throw new QuireError(
        "INVALID_FIELD",
        `${JSON.stringify(String(id).slice(0, 100))} is not the id of a transaction; ` +
          "use one from the list, such as 1007-42",
      );
    }
    const request = { producerId, epoch, commit: false };
    const { committed } = await this.#metadata.calls.call(transactionService.EndTransaction, request, {
      timeoutMs: this.#adminTimeoutMs,
      ...limits,
    });
    return committed ? "committed" : "aborted";
  }
}
