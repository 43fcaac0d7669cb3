import { QuireError } from "../../../../base/errors.js";
import { transactionName } from "../../../../base/transaction-id.js";
import type { TopicPartition } from "../../../cluster/view.js";
import type { Replica } from "../../../replica/replica-ports.js";
import type { Deadlines } from "../../partition/deadlines.js";
import { findState } from "../../partition/partition-state.js";
import { OpenTransactions } from "./open-transactions.js";

export interface OffsetWait extends TopicPartition {
  readonly group: string;
  readonly waitMs: number;
  /** The name of a transaction that may hold the offset. */
  readonly except?: string;
}

/**
 * Waits until no transaction holds an offset of a consumer group in a partition. Returns undefined if none does now.
 *
 * @throws QuireError NOT_READY
 */
export function untilOffsetFree(deadlines: Deadlines, replica: Replica, wait: OffsetWait): Promise<void> | undefined {
  const isFree = (): boolean => {
    const holder = findState(replica, OpenTransactions)?.holderOf(wait.group);
    return holder === undefined || transactionName(holder) === wait.except;
  };
  if (isFree()) return undefined;
  let unwatch = (): void => {};
  const freed = deadlines.within<void>(
    wait.waitMs,
    () => offsetIsHeld(wait),
    (resolve) => {
      unwatch = replica.watch(() => isFree() && resolve());
    },
  );
  return freed.finally(() => unwatch());
}

export const offsetIsHeld = ({ topic, partition, group }: Omit<OffsetWait, "waitMs">): QuireError =>
  new QuireError(
    "NOT_READY",
    `an open transaction holds the offset of group ${group} in ${topic}/${partition}; ` +
      'try again when it has ended ("quire transaction list" shows it)',
    { details: { topic, partition, group }, retryAfterMs: 20 },
  );
