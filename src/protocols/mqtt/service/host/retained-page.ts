import { QuireError } from "../../../../base/errors.ts";
import type { RetainedPage, RetainedQuery } from "../retained-port.ts";
import { retrying } from "../retrying.ts";
import type { SessionParts } from "./session-parts.ts";

/**
 * Waits for a leader whose index is behind or whose store is down, as long as the connection lasts. Reconnects would
 * only add load.
 *
 * @throws QuireError
 */
export async function retainedPage(session: SessionParts, query: RetainedQuery): Promise<RetainedPage> {
  const { routing } = session.host;
  if (session.hasEnded) throw new QuireError("CANCELLED", "the connection has ended");
  const isFinal = ({ reason }: QuireError): boolean =>
    (reason !== "DEADLINE" && reason !== "STORE_UNAVAILABLE") || session.hasEnded;
  return await retrying(routing, routing.mqtt.stopped, () => routing.mqtt.retained.page(query), isFinal);
}
