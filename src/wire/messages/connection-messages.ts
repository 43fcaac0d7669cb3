import type { CredentialKind } from "../../base/access/access.ts";
import type { ConnectionDescription, ConnectionSubscription } from "../../base/connections/connection-description.ts";
import { QuireError } from "../../base/errors.ts";
import type { ConnectionMessage } from "../generated/messages.ts";

/** A description needs no conversion in the other direction, because the encoder leaves out its undefined fields. */
export function connectionFrom(message: ConnectionMessage | null): ConnectionDescription {
  if (message === null) throw new QuireError("INTERNAL", "the broker's answer lacks the connection");
  const {
    id,
    nodeId,
    protocol,
    address,
    tls,
    user,
    credential,
    otherUsers,
    clientId,
    openedMs,
    openMs,
    bytesIn,
    bytesOut,
    requests,
  } = message;
  return {
    id,
    nodeId,
    protocol,
    address,
    tls,
    user: user || undefined,
    credential: (credential || undefined) as CredentialKind | undefined,
    otherUsers,
    clientId,
    ...(message.userAgent !== "" && { userAgent: message.userAgent }),
    openedMs,
    openMs,
    bytesIn,
    bytesOut,
    requests,
    subscriptions: message.subscriptions.map(({ kind, topic, group, display }) => ({
      kind: kind as ConnectionSubscription["kind"],
      topic,
      group,
      ...(display && { display }),
    })),
    hasMoreSubscriptions: message.hasMoreSubscriptions,
  };
}
