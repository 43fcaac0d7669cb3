import { QuireError } from "../../base/errors.js";
import type { ProduceRequest, ProduceResult } from "../../broker/data-plane-port.js";
import type { KafkaCall, KafkaEdge } from "../server/api.js";

/** Refuses a batch with the transactional flag, because no transaction can be open without the requests that begin one. */
export function produceTransactional(
  _edge: KafkaEdge,
  _transactionalId: string | null,
  _request: ProduceRequest,
  _call: KafkaCall,
  done: (outcome: ProduceResult | Error) => void,
): void {
  done(new QuireError("INVALID_TRANSACTION", "the batch belongs to no open transaction"));
}
