import { accessLimits } from "../../../base/limits.js";
import type { ActiveCall } from "../active-call.js";

const CLIENT_ID_KEY = "quire-client-id";

/** Returns the name that a client gives itself, or an empty text. */
export function clientIdOf({ headers }: ActiveCall): string {
  const id = headers.get(CLIENT_ID_KEY)[0]?.toString() ?? "";
  // No quota can name a longer id, and the broker would have to keep it in memory.
  return id.length <= accessLimits.clientIdLength ? id : "";
}
