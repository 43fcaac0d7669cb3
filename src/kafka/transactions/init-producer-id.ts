import { coordinatorOf } from "../../base/coordinator-topic.js";
import { QuireError } from "../../base/errors.js";
import { transactionLimits } from "../../base/limits.js";
import type { KafkaInstance } from "../../broker/kafka-transactions/id-steps.js";
import { ErrorCode } from "../protocol/error-codes.js";
import type { InitProducerIdRequest, InitProducerIdResponse } from "../protocol/generated/init-producer-id.js";
import type { KafkaCall, KafkaEdge } from "../server/api.js";
import { transactionCoordinatorOf } from "./transaction-coordinator.js";
import { transactionErrorCode } from "./transaction-error-code.js";

const FENCED_FROM_VERSION = 4;

const refused = (errorCode: number): InitProducerIdResponse => ({ errorCode, producerId: -1, producerEpoch: -1 });

/** An idempotent producer gets a new id each time, which needs no permission. A transactional one gets the next epoch of its transactional id. */
export async function initProducerId(edge: KafkaEdge, request: InitProducerIdRequest, call: KafkaCall): Promise<InitProducerIdResponse> {
  const { transactionalId, transactionTimeoutMs, producerId, producerEpoch } = request;
  if (producerId < 0 !== producerEpoch < 0) return refused(ErrorCode.INVALID_REQUEST);
  if (transactionalId === null) return await initIdempotent(edge);
  if (!(await call.may("write", "producer", transactionalId))) return refused(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  if (transactionTimeoutMs <= 0 || transactionTimeoutMs > transactionLimits.timeoutMsMax) return refused(ErrorCode.INVALID_TRANSACTION_TIMEOUT);
  try {
    return await initTransactional(edge, transactionalId, request, call);
  } catch (thrown) {
    return refused(transactionErrorCode(thrown, call, FENCED_FROM_VERSION));
  }
}

async function initIdempotent({ producerIds }: KafkaEdge): Promise<InitProducerIdResponse> {
  try {
    return { producerId: (await producerIds.take()).producerId, producerEpoch: 0 };
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
    // After the other passing errors, Java's client looks for the coordinator of a transactional id that it does not have.
    return refused(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  }
}

async function initTransactional(edge: KafkaEdge, transactionalId: string, request: InitProducerIdRequest, call: KafkaCall): Promise<KafkaInstance> {
  const { transactionTimeoutMs: timeoutMs, producerId, producerEpoch } = request;
  const at = await transactionCoordinatorOf(edge.routing, transactionalId, call);
  const coordinator = edge.routing.transactions.kafkaCoordinator(at);
  // Participants find the coordinator by the producer id.
  let spareId: number;
  do spareId = (await edge.producerIds.take()).producerId;
  while (coordinatorOf(spareId).partition !== at.partition);
  const replaces = producerId < 0 ? undefined : { producerId, producerEpoch };
  return await coordinator.init({ transactionalId, timeoutMs, spareId, replaces, owner: call.caller.principal });
}
