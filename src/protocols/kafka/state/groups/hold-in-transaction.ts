import { QuireError } from "../../../../base/errors.ts";
import type { KafkaWriter } from "../../../../core/broker/kafka-transactions/id-steps.ts";
import type { LocalTransactions } from "../../../../core/broker/transactions/local-transactions.ts";
import type { KafkaGroupCoordinator } from "./kafka-group-coordinator.ts";
import type { Committer, OffsetToCommit, Refusal } from "./kafka-groups-port.ts";

export interface OffsetsToHold {
  readonly producer: KafkaWriter;
  readonly groupId: string;
  readonly committer: Committer;
  readonly offsets: readonly OffsetToCommit[];
}

/**
 * Lets the coordinator of a group hold offsets for the open transaction of a producer.
 *
 * @throws QuireError as `KafkaCoordinator.admit`, and those of a write
 */
export function holdInTransaction(
  transactions: LocalTransactions,
  groups: KafkaGroupCoordinator,
  hold: OffsetsToHold,
): Promise<Refusal | undefined> {
  const { producer, groupId, committer, offsets } = hold;
  return new Promise((resolve, reject) => {
    // The member is checked last, in the turn in which the hold is proposed. A later owner of the partition therefore
    // finds the hold.
    transactions.participant(groups.at, groups.replica).admit(producer, (outcome) => {
      if (outcome instanceof QuireError) reject(outcome);
      else
        resolve(
          groups.checkCommit(groupId, committer) ??
            groups.holdOffsets({ producerId: producer.producerId, epoch: outcome.epoch }, groupId, offsets),
        );
    });
  });
}
