import { hasOtherOwner, hasOwner } from "../../base/access/producer-owner.ts";
import type { CallContext } from "../../base/call-context.ts";
import { QuireError } from "../../base/errors.ts";
import type { ClusterView } from "../../core/cluster/view.ts";

/**
 * Returns the error for a caller who may not write with a producer id. A batch with the id of another user could fence
 * that user's producer, make its records count as duplicates, or abort its transaction. The permission for the name of
 * a named producer is checked elsewhere.
 */
export function producerIdRefusal(
  { caller, permissions, forwarded }: CallContext,
  producerId: number,
  view: Pick<ClusterView, "self" | "isProducerIdReserved">,
): QuireError | undefined {
  const { principal: user } = caller;
  // The first broker has checked a forwarded request, or has chosen its id.
  if (producerId <= 0 || permissions === undefined || user === undefined || forwarded) return undefined;
  // A named producer could get this id later, and would find itself fenced.
  if (!hasOwner(producerId))
    return view.isProducerIdReserved(producerId) ? undefined : notIssued(producerId, view.self);
  // `refusal` writes the audit log.
  if (
    !hasOtherOwner(producerId, user) ||
    permissions.refusal([{ operation: "alter", resource: "cluster", name: "" }]) === undefined
  )
    return undefined;
  const message =
    `producer id ${producerId} was not issued to user ${user}; ` +
    "get a new id as this user, for example by connecting again";
  return new QuireError("PERMISSION_DENIED", message, {
    details: { user, operation: "alter", resource: "cluster", name: "" },
  });
}

const notIssued = (producerId: number, self: number): QuireError =>
  new QuireError(
    "NOT_READY",
    `broker ${self} does not know the producer id ${producerId} yet; use an id from InitProducer, and try again`,
    {
      retryAfterMs: 20,
    },
  );
