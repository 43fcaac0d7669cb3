import { QuireError } from "../../../../base/errors.ts";
import { transactionLimits } from "../../../../base/limits.ts";
import { COORDINATOR_PARTITIONS } from "../../../../base/topics/coordinator-topic.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { InitProducerIdRequest, InitProducerIdResponse } from "../../protocol/generated/init-producer-id.ts";
import type { KafkaCall } from "../server/api.ts";
import type { TransactionEdge } from "./transaction-edge.ts";

const refused = (errorCode: number): InitProducerIdResponse => ({ errorCode, producerId: -1, producerEpoch: -1 });

/**
 * An idempotent producer gets a new id each time, which needs no permission. A transactional one gets the next epoch of
 * its transactional id.
 */
export async function initProducerId(
  edge: TransactionEdge,
  request: InitProducerIdRequest,
  call: KafkaCall,
): Promise<InitProducerIdResponse> {
  const { transactionalId, transactionTimeoutMs: timeoutMs, producerId, producerEpoch } = request;
  // No producer has the id 0. @platformatic/kafka sends it instead of -1, and its next instance must not be taken for a
  // retry of this request.
  const replaces = producerId <= 0 ? undefined : { producerId, producerEpoch };
  if (producerId < 0 !== producerEpoch < 0) return refused(ErrorCode.INVALID_REQUEST);
  if (transactionalId === null) return await initIdempotent(edge, call);
  return await edge.withId<InitProducerIdResponse>(
    call,
    { transactionalId, fencedFrom: 4 },
    refused,
    async (coordinator, at) => {
      checkTimeout(timeoutMs);
      await edge.idRate.take(call, COORDINATOR_PARTITIONS);
      const spareId = await edge.takeId(call, at, transactionalId);
      return await coordinator.init({ transactionalId, timeoutMs, spareId, replaces, owner: call.caller.principal });
    },
  );
}

async function initIdempotent(
  { producerIds, idRate }: TransactionEdge,
  call: KafkaCall,
): Promise<InitProducerIdResponse> {
  try {
    await idRate.take(call);
    return { producerId: (await producerIds.take(call.caller.principal)).producerId, producerEpoch: 0 };
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
    // After the other passing errors, Java's client looks for the coordinator of a transactional id that it does not
    // have.
    return refused(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS);
  }
}

function checkTimeout(timeoutMs: number): void {
  const limit = transactionLimits.timeoutMsMax;
  if (timeoutMs < 1 || timeoutMs > limit)
    throw new QuireError(
      "INVALID_SETTING",
      `transaction.timeout.ms is ${timeoutMs}; set it to a value from 1 to ${limit}`,
    );
}
