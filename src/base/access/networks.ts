/** The hosts in rules: an IP address, or a network such as `192.0.2.0/24`. */
import { BlockList, isIP } from "node:net";

const familyOf = (address: string): "ipv4" | "ipv6" => (isIP(address) === 4 ? "ipv4" : "ipv6");
const BITS = { ipv4: 32, ipv6: 128 } as const;

export function isHost(host: string): boolean {
  const [, address = "", bits = "0"] = /^([\dA-Fa-f:.]+)(?:\/(\d{1,3}))?$/.exec(host) ?? [];
  return isIP(address) !== 0 && Number(bits) <= BITS[familyOf(address)];
}

/** Whether an IP address belongs to a valid host. An IPv4 address may have the form of IPv6. */
export function isAtHost(address: string, host: string): boolean {
  const [first = "", bits = BITS[familyOf(first)]] = host.split("/");
  const network = new BlockList();
  network.addSubnet(first, Number(bits), familyOf(first));
  return network.check(address, familyOf(address));
}
