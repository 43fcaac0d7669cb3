/**
 * Decides which requests the console answers. Any web page can send requests to addresses on its visitor's network, so
 * a broker must not take each request for one of its own page:
 *
 * - The host name must be known. Otherwise, a foreign page whose host name suddenly resolves to this broker (DNS
 *   rebinding) could read and change everything.
 * - A request that changes something must come from the page of the same host. Its content type also keeps plain HTML
 *   forms from sending it.
 */

import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { parse as parseContentType } from "content-type";
import { hostNameOf } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import type { HttpProblem } from "./http-problem.ts";

/**
 * The maximum size of a request's body. The largest record of a usual topic fits into it, in base64 and as text with
 * escaped characters.
 */
const BODY_BYTES_MAX = 4 * limits.recordBytes;

export interface RequestRules {
  /** Host names that browsers may use, in lower case, besides `localhost` and IP addresses. */
  readonly hosts: readonly string[];
  readonly readOnly: boolean;
}

export interface RequestHead {
  readonly method: string;
  /** Whether the request is for the API and not for the page. */
  readonly isForApi: boolean;
  /** Whether the request is a login or a logout, which a read-only console accepts too. */
  readonly isForSession?: boolean;
  readonly headers: IncomingHttpHeaders;
}

/** Returns why a request is refused, or undefined if it is allowed. */
export function refusalOf(request: RequestHead, rules: RequestRules): HttpProblem | undefined {
  const { method, isForApi, headers } = request;
  const unknownHost = hostRefusal(headers, rules);
  if (unknownHost !== undefined) return unknownHost;
  const site = headers["sec-fetch-site"];
  if (method === "GET" || method === "HEAD") {
    // Without CORS headers, other sites cannot read an answer, but they could make the broker search for it.
    if (isForApi && site !== undefined && site !== "same-origin" && site !== "none")
      return refused("other sites cannot use this API");
    return undefined;
  }
  if (rules.readOnly && request.isForSession !== true) return refused("this console is read-only (http.readOnly)");
  if (parseContentType(headers["content-type"] ?? "").type !== "application/json")
    return refused("a request that changes something needs the header Content-Type: application/json");
  if (!isSameOrigin(headers.origin, headers.host ?? "") || (site !== undefined && site !== "same-origin")) {
    return refused(
      "a request that changes something must come from this console's own page: " +
        `its Origin (${shown(headers.origin)}) differs from its Host (${shown(headers.host)}); ` +
        "a proxy must forward both headers unchanged",
    );
  }
  if (headers["transfer-encoding"] !== undefined)
    return { status: 411, message: "a request with a body needs the header Content-Length" };
  if (Number(headers["content-length"] ?? 0) > BODY_BYTES_MAX)
    return { status: 413, message: `the body is larger than ${BODY_BYTES_MAX} bytes` };
  return undefined;
}

export function hostRefusal(headers: IncomingHttpHeaders, rules: RequestRules): HttpProblem | undefined {
  const name = hostNameOf(headers.host ?? "");
  if (isKnown(name, rules)) return undefined;
  return refused(
    `${shown(name)} is not known as a host name of this broker; if it is one, add it to the setting http.hosts`,
  );
}

export const shown = (header: string | undefined): string =>
  header === undefined ? "none" : JSON.stringify(header.slice(0, 100));

export const refused = (message: string): HttpProblem => ({ status: 403, message });

const isKnown = (name: string, { hosts }: RequestRules): boolean =>
  name === "localhost" || isIP(name) !== 0 || (name !== "" && hosts.includes(name));

/**
 * Whether the origin has the host and port of the `Host` header. The scheme may differ, because a proxy may add HTTPS.
 */
export function isSameOrigin(origin: string | undefined, host: string): boolean {
  const [, scheme, originHost] = /^(https?):\/\/([^/]+)$/i.exec(origin ?? "") ?? [];
  if (scheme === undefined || originHost === undefined) return false;
  // Browsers omit the default port of a scheme.
  const defaultPort = scheme.toLowerCase() === "https" ? /:443$/ : /:80$/;
  return originHost.toLowerCase().replace(defaultPort, "") === host.toLowerCase().replace(defaultPort, "");
}
