import { BlockList, isIP } from "node:net";

const familyOf = (host: string): "ipv4" | "ipv6" => (isIP(host) === 6 ? "ipv6" : "ipv4");

/** Returns undefined unless the text is an IP address or a range in CIDR notation. */
export function parseRange(text: string): { readonly host: string; readonly bits: number } | undefined {
  const [, host = "", given] = /^([\da-f:.]+)(?:\/(\d{1,3}))?$/i.exec(text) ?? [];
  const bitsMax = familyOf(host) === "ipv6" ? 128 : 32;
  const bits = Number(given ?? bitsMax);
  return isIP(host) === 0 || bits > bitsMax ? undefined : { host, bits };
}

/** Returns a test for hosts. An IPv4 range also covers the mapped addresses that a socket for both families reports. */
export function inRanges(ranges: readonly string[]): (host: string) => boolean {
  const list = new BlockList();
  for (const { host, bits } of ranges.flatMap((text) => parseRange(text) ?? []))
    list.addSubnet(host, bits, familyOf(host));
  return (host) => list.check(host, familyOf(host));
}
