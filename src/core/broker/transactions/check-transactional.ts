import { QuireError } from "../../../base/errors.ts";
import type { ProduceRequest } from "../data-plane-port.ts";

/** Checks the rules for a batch of a transaction. @throws QuireError INVALID_FIELD */
export function checkTransactional({ batch, acks }: ProduceRequest): void {
  if (batch.producerId === 0)
    refuse("producer_id", "is missing in a transaction; set it to the id from RegisterProducer");
  if (acks !== "quorum")
    refuse("acks", `is "${acks}" in a transaction; do not set it, because a commit needs every batch on W replicas`);
}

/**
 * Checks a batch outside of transactions. A child could otherwise end before its parent exists.
 *
 * @throws QuireError INVALID_FIELD
 */
export function checkNoFlows({ jobs }: ProduceRequest): void {
  if (jobs?.some(({ options }) => options?.flow != null))
    refuse("flow", "is set outside of a transaction; write all jobs of a flow in one transaction");
}

function refuse(field: string, description: string): never {
  throw new QuireError("INVALID_FIELD", `${field} ${description}`, {
    details: { field },
    fields: [{ field, description }],
  });
}
