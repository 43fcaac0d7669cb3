import { boundedClientId } from "../../security/logins/login-policy.js";
import type { ActiveCall } from "./active-call.js";

const CLIENT_ID_KEY = "quire-client-id";

/** Returns the name that a client gives itself, or an empty text. */
export const clientIdOf = ({ clientId, headers }: ActiveCall): string =>
  boundedClientId(clientId ?? headers.get(CLIENT_ID_KEY)[0]?.toString() ?? "");
