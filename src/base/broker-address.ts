/** Reads the addresses of brokers as people write them. */
import { shown } from "./shown.ts";

const CLIENT_PORT = 9701;
/** The accepted schemes, with their default ports. */
const SCHEMES = new Map([
  ...["quire", "quires", "grpc", "grpcs", "tcp", "tls"].map((scheme) => [scheme, CLIENT_PORT] as const),
  ["http", 80],
  ["https", 443],
]);
const HOST_AND_PORT = /^(\[[0-9a-f:.]+\]|[^\s:/?#"'=[\]]+)(?::(\d{1,5}))?$/i;

export const splitAddresses = (text: string): string[] => text.split(/[\s,;]+/).filter((address) => address !== "");

export const isTlsUrl = (given: string): boolean => /^(quires|grpcs|tls|https):\/\//i.test(given);

const isIpv6 = (host: string): boolean => /^[0-9a-f.]*:[0-9a-f:.]+$/i.test(host) && URL.canParse(`http://[${host}]`);

/** Returns `host:port` for a host, an address or a URL, or the text of an error. */
export function parseBrokerAddress(given: string): { readonly address: string } | { readonly problem: string } {
  // A query may contain a secret.
  const problem = (why: string) => ({ problem: `broker address ${shown(given.replace(/\?.*/s, "?…"))} ${why}` });
  const [, scheme = "quire", rest = given] = /^([\w+-]+):\/\/(.*?)\/?$/.exec(given) ?? [];
  const usualPort = SCHEMES.get(scheme.toLowerCase());
  if (usualPort === undefined)
    return problem(
      `is a URL of another protocol; give host:port, with the port for Quire clients, usually ${CLIENT_PORT}`,
    );
  if (/^:?\d+$/.test(rest)) return problem(`has no host; give host:port, such as localhost:${CLIENT_PORT}`);
  const [, start = "", end] = /^(.+):(\d{4,5})$/.exec(rest) ?? [];
  if (isIpv6(start)) return problem(`needs brackets around its IPv6 host, such as [${start}]:${end}`);
  const [, host, port = usualPort] = HOST_AND_PORT.exec(isIpv6(rest) ? `[${rest}]` : rest) ?? [];
  if (host === undefined) return problem("is not a host, host:port, or a URL without a path");
  return Number(port) < 1 || Number(port) > 65_535
    ? problem("is not host:port with a port from 1 to 65535")
    : { address: `${host}:${port}` };
}

/** Whether a list contains an address, in any notation. */
export const hasAddress = (list: readonly string[] | undefined, given: string): boolean =>
  list?.map(normalized).includes(normalized(given)) === true;

function normalized(given: string): string {
  const parsed = parseBrokerAddress(given);
  return "address" in parsed ? parsed.address : given;
}
