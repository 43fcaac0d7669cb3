/**
 * The cookie with the id of a session. Browsers send a cookie to all ports of its host, so its name contains the port that the browser uses. Otherwise, a login
 * at one broker would replace the session at another broker of the same machine or SSH tunnel.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { isEncrypted } from "./browser-connection.js";

/** Browsers accept a cookie with this prefix only over HTTPS, and only from its own host. */
const SECURE_PREFIX = "__Host-";

const nameOf = ({ headers }: IncomingMessage): string => `quire-session${(/:\d{1,5}$/.exec(headers.host ?? "")?.[0] ?? "").replace(":", "-")}`;

export function sessionIdOf(request: IncomingMessage): string | undefined {
  const cookies = (request.headers.cookie ?? "").split(";").map((cookie) => cookie.trim());
  const find = (name: string): string | undefined => cookies.find((cookie) => cookie.startsWith(`${name}=`))?.slice(name.length + 1);
  // A request without TLS may have come through a proxy with HTTPS.
  return find(SECURE_PREFIX + nameOf(request)) ?? (isEncrypted(request) ? undefined : find(nameOf(request)));
}

/** Sets the cookie until the browser is closed, or removes it. `request` is a `POST`, whose `Origin` tells whether the browser uses HTTPS. */
export function setSessionId(request: IncomingMessage, response: ServerResponse, id: string | undefined): void {
  const isSecure = isEncrypted(request) || request.headers.origin?.startsWith("https:") === true;
  const cookie = `${isSecure ? SECURE_PREFIX : ""}${nameOf(request)}=${id ?? ""}; Path=/; HttpOnly; SameSite=Strict`;
  response.setHeader("Set-Cookie", `${cookie}${isSecure ? "; Secure" : ""}${id === undefined ? "; Max-Age=0" : ""}`);
}
