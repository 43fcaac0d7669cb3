import { transactionalOwner } from "../../../../base/access/producer-owner.ts";
import { QuireError, type Reason } from "../../../../base/errors.ts";
import type { KafkaCoordinator } from "../../../../core/broker/kafka-transactions/kafka-coordinator.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import type { ProducerIds } from "../../../../server/routing/producer-ids.ts";
import { ProducerIdRate } from "../../../../server/security/quotas/producer-id-rate.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { KafkaRouting } from "../../service/kafka-routing.ts";
import type { KafkaCall, KafkaEdge } from "../server/api.ts";
import { toErrorCode } from "../server/to-error-code.ts";
import { transactionCoordinatorOf } from "./transaction-coordinator.ts";

/** The errors that name a limit. The responses have no field for a text, so their messages go to the log. */
const LOGGED: ReadonlySet<Reason> = new Set(["QUOTA_EXCEEDED", "INVALID_NAME", "INVALID_SETTING"]);
const LOG_PAUSE_MS = 10_000;

/** What the handlers of a transaction's coordinator share. */
export class TransactionEdge {
  readonly routing: KafkaRouting;
  readonly producerIds: ProducerIds;
  readonly idRate: ProducerIdRate;
  readonly #edge: KafkaEdge;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(edge: KafkaEdge) {
    this.routing = edge.routing;
    this.producerIds = edge.producerIds;
    this.idRate = new ProducerIdRate(edge.routing.clock);
    this.#edge = edge;
  }

  /**
   * Checks the caller's permission on a transactional id, and calls `answer` with its coordinator.
   *
   * @param fencedFrom the first version of the request that knows PRODUCER_FENCED
   * @param refuse makes the response for an error
   */
  async withId<Response>(
    call: KafkaCall,
    { transactionalId, fencedFrom }: { readonly transactionalId: string; readonly fencedFrom: number },
    refuse: (errorCode: number) => Response,
    answer: (coordinator: KafkaCoordinator, at: TopicPartition) => Promise<Response>,
  ): Promise<Response> {
    if (!(await call.may("write", "producer", transactionalId)))
      return refuse(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    try {
      const at = await transactionCoordinatorOf(this.routing, transactionalId, call);
      return await answer(this.routing.transactions.kafkaCoordinator(at), at);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      if (LOGGED.has(thrown.reason)) this.#log(thrown, call);
      return refuse(codeOf(thrown, call.version >= fencedFrom));
    }
  }

  /** Returns an unused producer id of the coordinator `at`, for a transactional id. */
  takeId({ caller }: KafkaCall, at: TopicPartition, transactionalId: string): Promise<number> {
    const owner = caller.principal === undefined ? undefined : transactionalOwner(transactionalId);
    return this.producerIds.takeFor(at.partition, owner);
  }

  #log({ message }: QuireError, { clientId }: KafkaCall): void {
    const nowMs = this.routing.clock.monotonicMs();
    if (nowMs - this.#loggedMs < LOG_PAUSE_MS) return;
    this.#loggedMs = nowMs;
    this.#edge.logger.warn(
      { clientId: clientId.slice(0, 255), why: message },
      "refused a request for a Kafka transaction",
    );
  }
}

function codeOf(error: QuireError, knowsFenced: boolean): number {
  if (error.reason === "CONFLICT") return ErrorCode.CONCURRENT_TRANSACTIONS;
  if (error.reason === "INVALID_SETTING") return ErrorCode.INVALID_TRANSACTION_TIMEOUT;
  return error.reason === "PRODUCER_FENCED" && knowsFenced ? ErrorCode.PRODUCER_FENCED : toErrorCode(error, "producer");
}
