/**
 * Any web page can open a WebSocket into its visitor's network, and the browser adds the visitor's certificate. Only
 * `Origin` shows which page it is.
 *
 * A foreign page is refused at CONNECT instead of the HTTP request, because it may still log in with a secret, and a
 * browser shows a script no HTTP answer.
 */
import { isIP } from "node:net";
import { hostNameOf, isLoopbackHost } from "../../../../base/address.ts";

/** Names that no foreign page can have: those without a domain, and those of local networks and Kubernetes services. */
const PRIVATE_NAME = /^[^.]+$|\.(local|localhost|internal|svc)$/;

/** Whether a page may connect without a password or a token. */
export function isTrustedOrigin(
  { origin, host }: { readonly origin: string; readonly host: string },
  known: { readonly origins: readonly string[]; readonly hosts: readonly string[] },
): boolean {
  if (known.origins.includes("*") || known.origins.includes(origin.toLowerCase())) return true;
  if (!URL.canParse(origin)) return false;
  const page = new URL(origin);
  if (isLoopbackHost(page.hostname)) return true;
  const name = hostNameOf(page.host);
  if (name === "" || name !== hostNameOf(host)) return false;
  // The owner of a page can point its name at this broker (DNS rebinding). A page with HTTPS cannot use that, because
  // its WebSocket checks the certificate.
  return page.protocol === "https:" || isIP(name) !== 0 || PRIVATE_NAME.test(name) || known.hosts.includes(name);
}
