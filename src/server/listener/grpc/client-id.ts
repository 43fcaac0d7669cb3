import { boundedClientId } from "../../security/logins/login-policy.ts";
import type { ActiveCall } from "./active-call.ts";

const CLIENT_ID_KEY = "quire-client-id";

/** Returns the first word of the user agent, or an empty text. */
export const userAgentOf = ({ headers }: ActiveCall): string =>
  boundedClientId(headers.get("user-agent")[0]?.toString().split(" ", 1)[0] ?? "");

/** Returns the name that a client gives itself, or an empty text. */
export const clientIdOf = ({ clientId, headers }: ActiveCall): string =>
  boundedClientId(clientId ?? headers.get(CLIENT_ID_KEY)[0]?.toString() ?? "");
