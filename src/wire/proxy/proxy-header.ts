/**
 * Parses versions 1 and 2 of the PROXY protocol, as specified in HAProxy's `proxy-protocol.txt`. Pure.
 *
 * Extensions of version 2 are skipped, so a balancer's claim about TLS or a certificate logs nobody in.
 */
import { isIP, SocketAddress } from "node:net";
import { KIB } from "../../base/limits.ts";

interface ProxiedClient {
  readonly host: string;
  readonly port: number;
}

export type ProxyHeader =
  | { readonly kind: "incomplete" }
  | { readonly kind: "invalid"; readonly why: string }
  /** Without a client, the connection is the balancer's own, such as a health check. */
  | { readonly kind: "complete"; readonly bytes: number; readonly client?: ProxiedClient };

const TEXT_START = Buffer.from("PROXY ");
const TEXT_BYTES_MAX = 107;
const TEXT = /^PROXY TCP([46]) ([\da-fA-F:.]+) ([\da-fA-F:.]+) (\d{1,5}) (\d{1,5})$/;
const PORT_MAX = 65_535;

const BINARY_START = Buffer.from("\r\n\r\n\0\r\nQUIT\n");
const BINARY_FIXED_BYTES = 16;
/** The format allows 64 KiB. Balancers send a few hundred bytes of extensions. */
const BINARY_BYTES_MAX = 4 * KIB;
const Command = { local: 0x20, proxy: 0x21 } as const;
const Transport = { unspecified: 0x00, tcp4: 0x11, tcp6: 0x21, unixStream: 0x31 } as const;

const INCOMPLETE: ProxyHeader = { kind: "incomplete" };
const invalid = (why: string): ProxyHeader => ({ kind: "invalid", why });

/** @param received all bytes of a connection so far, which may go beyond the header */
export function parseProxyHeader(received: Buffer): ProxyHeader {
  if (mayBeginWith(received, TEXT_START)) return parseText(received);
  if (mayBeginWith(received, BINARY_START)) return parseBinary(received);
  return invalid("the connection does not begin with a PROXY header");
}

const mayBeginWith = (received: Buffer, start: Buffer): boolean =>
  received.subarray(0, start.length).equals(start.subarray(0, received.length));

function parseText(received: Buffer): ProxyHeader {
  const end = received.subarray(0, TEXT_BYTES_MAX).indexOf("\r\n");
  if (end < 0)
    return received.length < TEXT_BYTES_MAX ? INCOMPLETE : invalid(`the PROXY header exceeds ${TEXT_BYTES_MAX} bytes`);
  const line = received.toString("latin1", 0, end);
  const bytes = end + 2;
  if (/^PROXY UNKNOWN( |$)/.test(line)) return { kind: "complete", bytes };
  const [, version, source = "", target = "", sourcePort, targetPort] = TEXT.exec(line) ?? [];
  const isValid =
    [source, target].every((host) => isIP(host) === Number(version)) &&
    [sourcePort, targetPort].every((port) => Number(port) <= PORT_MAX);
  if (!isValid) return invalid("the PROXY header has no valid TCP addresses");
  const host = version === "4" ? source : canonicalIpv6(source);
  return { kind: "complete", bytes, client: { host, port: Number(sourcePort) } };
}

function parseBinary(received: Buffer): ProxyHeader {
  if (received.length < BINARY_FIXED_BYTES) return INCOMPLETE;
  const command = received.readUInt8(12);
  const transport = received.readUInt8(13);
  const bytes = BINARY_FIXED_BYTES + received.readUInt16BE(14);
  if (command !== Command.local && command !== Command.proxy)
    return invalid("the PROXY header has an unknown version or command");
  if (bytes > BINARY_BYTES_MAX) return invalid(`the PROXY header exceeds ${BINARY_BYTES_MAX} bytes`);
  if (received.length < bytes) return INCOMPLETE;
  if (command === Command.local || transport === Transport.unspecified || transport === Transport.unixStream)
    return { kind: "complete", bytes };
  const body = received.subarray(BINARY_FIXED_BYTES, bytes);
  const hostBytes = transport === Transport.tcp4 ? 4 : 16;
  if ((transport !== Transport.tcp4 && transport !== Transport.tcp6) || body.length < 2 * hostBytes + 4)
    return invalid("the PROXY header has no valid TCP addresses");
  const host =
    transport === Transport.tcp4
      ? body.subarray(0, hostBytes).join(".")
      : canonicalIpv6(body.toString("hex", 0, hostBytes).replace(/.{4}(?!$)/g, "$&:"));
  return { kind: "complete", bytes, client: { host, port: body.readUInt16BE(2 * hostBytes) } };
}

/** Logins are throttled by the text of an address, so each address must have only one. */
const canonicalIpv6 = (address: string): string => new SocketAddress({ address, family: "ipv6" }).address;
