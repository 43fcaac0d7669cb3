/** Headers of the PROXY protocol. */

/** @param hex the addresses, the ports and the extensions */
export function binaryHeader(command: number, transport: number, hex = ""): Buffer {
  const body = Buffer.from(hex.replaceAll(" ", ""), "hex");
  const fixed = [command, transport, body.length >> 8, body.length & 0xff];
  return Buffer.concat([Buffer.from("0d0a0d0a000d0a515549540a", "hex"), Buffer.from(fixed), body]);
}

const IPV4 = { host: "192.0.2.7", port: 4_660 };
const IPV6 = { host: "2001:db8::7", port: 4_660 };
const IPV6_HEX = "20010db8000000000000000000000007";

export const TEXT_HEADER = Buffer.from("PROXY TCP4 192.0.2.7 192.0.2.1 4660 1883\r\n");
export const LOCAL_HEADER = binaryHeader(0x20, 0x00);

/** Each with the client that it names. */
export const VALID_HEADERS: readonly (readonly [Buffer, typeof IPV4?])[] = [
  [TEXT_HEADER, IPV4],
  [Buffer.from("PROXY TCP6 2001:0DB8:0::7 ::1 4660 1883\r\n"), IPV6],
  [Buffer.from("PROXY UNKNOWN\r\n")],
  [Buffer.from("PROXY UNKNOWN ::1 ::1 1 2\r\n")],
  [binaryHeader(0x21, 0x11, "c0000207 c0000201 1234 075b"), IPV4],
  [binaryHeader(0x21, 0x11, "c0000207 c0000201 1234 075b 04 0002 0000"), IPV4],
  [binaryHeader(0x21, 0x21, `${IPV6_HEX} ${"00".repeat(16)} 1234 075b`), IPV6],
  [binaryHeader(0x20, 0x11, "c0000207 c0000201 1234 075b")],
  [binaryHeader(0x21, 0x00)],
  [LOCAL_HEADER],
];
