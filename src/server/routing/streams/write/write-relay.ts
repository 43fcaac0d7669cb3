/** The port through which a broker sends its own batches to the leaders on other brokers. */
import type { QuireError } from "../../../../base/errors.ts";
import type { ProduceRequest } from "../../../../core/broker/data-plane-port.ts";
import type { BrokerInfo } from "../../../../core/cluster/view.ts";
import type { WrittenRecords } from "../../plain-record.ts";

export interface WriteRelay {
  /**
   * Adds a batch to those that the next `flush` sends. `done` is called at most once, and later: with the leader's
   * answer, or with a `NoAnswerError`.
   *
   * @returns a function that drops the batch if it is not sent yet, and prevents the call of `done`
   */
  produce(to: BrokerInfo, request: ProduceRequest, done: (outcome: WrittenRecords | QuireError) => void): () => void;
  flush(): void;
}
