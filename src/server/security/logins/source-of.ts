import { isIPv6 } from "node:net";

/**
 * Returns the part of a caller's `host:port` by which logins are limited: an IPv4 address, or the first 64 bits of an
 * IPv6 address, because one machine can choose the other bits freely.
 */
export function sourceOf(address: string): string {
  const host = address.replace(/:\d+$/, "").replace(/^\[|\]$/g, "");
  if (!isIPv6(host)) return host;
  if (host.includes(".")) return host.slice(host.lastIndexOf(":") + 1);
  const [head = [], tail = []] = host.split("::").map((part) => (part === "" ? [] : part.split(":")));
  const groups = [...head, ...Array<string>(8 - head.length - tail.length).fill("0"), ...tail];
  return `${groups.slice(0, 4).join(":")}::/64`;
}
