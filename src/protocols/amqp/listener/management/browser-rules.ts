/**
 * Any web page can send requests into its visitor's network, and a browser adds the password that it remembers. This
 * port has no page, so it serves none of them.
 */
import type { IncomingHttpHeaders } from "node:http";
import { isIP } from "node:net";
import { hostNameOf } from "../../../../base/address.ts";
import { shown } from "../../../../base/shown.ts";
import { HttpProblem } from "./http-problem.ts";

/** Browsers send `Origin` with every request that can change something. The address bar is allowed. */
export function checkNotFromPage(headers: IncomingHttpHeaders): void {
  if (headers.origin !== undefined || (headers["sec-fetch-site"] ?? "none") !== "none")
    throw new HttpProblem(403, "web pages cannot use this API");
}

/** Names that no foreign page can have: those without a domain, and those of Kubernetes services. */
const PRIVATE_NAME = /^[^.]*$|\.svc$|\.cluster\.local$/;

/**
 * For requests without a login. A page whose host name suddenly resolves to this broker (DNS rebinding) reads without
 * `Origin`.
 */
export function checkHost({ host = "" }: IncomingHttpHeaders, known: readonly string[]): void {
  const name = hostNameOf(host);
  if (isIP(name) !== 0 || PRIVATE_NAME.test(name) || known.includes(name)) return;
  throw new HttpProblem(
    403,
    `${shown(name)} is not known as a host name of this broker; log in, or add it to the setting http.hosts`,
  );
}
