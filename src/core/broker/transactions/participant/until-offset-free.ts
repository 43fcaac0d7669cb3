import { QuireError } from "../../../../base/errors.ts";
import { transactionName } from "../../../../base/transaction-id.ts";
import type { TopicPartition } from "../../../cluster/view.ts";
import type { Replica } from "../../../replica/replica-ports.ts";
import type { Deadlines } from "../../partition/deadlines.ts";
import { findState } from "../../partition/partition-state.ts";
import { OpenTransactions } from "./open-transactions.ts";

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
