import type { Credentials } from "../../security/logins/login.ts";

/** A challenge for the client, or its credentials together with the message that it gets if they are accepted. */
export type SaslStep =
  { readonly challenge: string } | { readonly credentials: Credentials; readonly success?: () => string };

/** Takes the next message of the client. @throws QuireError CREDENTIALS_REFUSED if it is malformed */
export type SaslExchange = (message: string) => SaslStep | Promise<SaslStep>;
