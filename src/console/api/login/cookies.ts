/**
 * The console's cookies. Browsers send a cookie to all ports of its host, so its name contains the port that the
 * browser uses. Otherwise, a login at one broker would replace the session at another broker of the same machine or SSH
 * tunnel.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { parseCookie, stringifySetCookie } from "cookie";
import { ifGiven } from "../../../base/if-given.ts";
import { isEncrypted } from "./browser-connection.ts";

/** Browsers accept a cookie with this prefix only over HTTPS, and only from its own host. */
const SECURE_PREFIX = "__Host-";

/** Behind a proxy, only the `Origin` of a `POST` tells that the browser uses HTTPS. */
const usesHttps = (request: IncomingMessage): boolean =>
  isEncrypted(request) || request.headers.origin?.startsWith("https:") === true;

/** @param lifetimeSeconds default: until the browser is closed */
function cookie(stem: string, lifetimeSeconds?: number) {
  const nameOf = ({ headers }: IncomingMessage): string =>
    `${stem}${(/:\d{1,5}$/.exec(headers.host ?? "")?.[0] ?? "").replace(":", "-")}`;
  return {
    read(request: IncomingMessage): string | undefined {
      const cookies = parseCookie(request.headers.cookie ?? "");
      return cookies[SECURE_PREFIX + nameOf(request)] ?? (usesHttps(request) ? undefined : cookies[nameOf(request)]);
    },
    /** Sets the cookie in the answer to a `POST`, or removes it. */
    write(request: IncomingMessage, response: ServerResponse, value: string | undefined): void {
      const isSecure = usesHttps(request);
      const seconds = value === undefined ? 0 : lifetimeSeconds;
      const text = stringifySetCookie({
        name: `${isSecure ? SECURE_PREFIX : ""}${nameOf(request)}`,
        value: value ?? "",
        path: "/",
        httpOnly: true,
        sameSite: "strict",
        secure: isSecure,
        ...ifGiven("maxAge", seconds),
      });
      response.appendHeader("Set-Cookie", text);
    },
  };
}

/** Holds the id of a session. */
export const sessionCookie = cookie("quire-session");
/** Holds the secret of a login while the browser is at the OpenID Connect provider. */
export const redirectCookie = cookie("quire-login", 600);
