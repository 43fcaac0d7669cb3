import { hasOtherOwner, transactionalOwner } from "../../../../base/access/producer-owner.ts";
import { QuireError } from "../../../../base/errors.ts";
import { transactionLimits } from "../../../../base/limits.ts";
import type { ProduceRequest, ProduceResult } from "../../../../core/broker/data-plane-port.ts";
import { describeId, idRefusal } from "../../../../core/broker/kafka-transactions/id-errors.ts";
import type { KafkaCall, KafkaEdge } from "../server/api.ts";

/** From this version of Produce on, clients send no AddPartitionsToTxn. */
const ADDS_FROM = 12;

/**
 * Writes a batch with the transactional flag. Calls `done` exactly once, possibly before it returns. Returns a promise
 * while the batch waits for a permission. The next batch must wait for that promise, because it would overtake this one
 * as soon as the rule has arrived.
 */
export function produceTransactional(
  { routing }: KafkaEdge,
  transactionalId: string | null,
  request: ProduceRequest,
  call: KafkaCall,
  done: (outcome: ProduceResult | Error) => void,
): Promise<void> | undefined {
  if (transactionalId === null || request.batch.producerId === 0) {
    done(
      new QuireError(
        "INVALID_TRANSACTION",
        "a batch of a transaction needs a producer id, and its request a transactional id; set transactional.id",
      ),
    );
    return undefined;
  }
  // No coordinator knows such an id, and each question would carry it. The refusal of a foreign producer id would hold
  // up the batches of its owner.
  if (
    transactionalId.length > transactionLimits.transactionalIdBytes ||
    hasOtherOwner(request.batch.producerId, transactionalOwner(transactionalId))
  ) {
    done(idRefusal("unknown", transactionalId));
    return undefined;
  }
  const writer = { transactionalId, adds: call.version >= ADDS_FROM };
  const write = (): void => routing.dataPlane.produceInTransaction({ ...request, isTransactional: true }, writer, done);
  if (call.permissions?.allows({ operation: "write", resource: "producer", name: transactionalId }) === false) {
    return call
      .may("write", "producer", transactionalId)
      .then((isAllowed) => (isAllowed ? write() : done(denied(transactionalId))), done);
  }
  write();
  return undefined;
}

const denied = (name: string): QuireError =>
  new QuireError(
    "PERMISSION_DENIED",
    `the ${describeId(name)} needs the permission to write on the producer of that name`,
    {
      details: { operation: "write", resource: "producer", name },
    },
  );
