const IPV4_ADDRESS = /^(?:\[::ffff:)?(\d{1,3})\.(\d{1,3})\.(\d{1,3})\.(\d{1,3})\]?(?::(\d{1,5}))?$/;

/**
 * Returns an IPv4 address and its port in 8 bytes, or undefined for any other host. The format also has a form for
 * IPv6, which older Go clients cannot read.
 */
export function hostBytesOf(address: string): Buffer | undefined {
  const match = IPV4_ADDRESS.exec(address);
  if (match === null) return undefined;
  const bytes = Buffer.allocUnsafe(8);
  for (let at = 0; at < 4; at++) {
    const part = Number(match[at + 1]);
    if (part > 0xff) return undefined;
    bytes[at] = part;
  }
  // Java fails to decode a message with a larger port.
  const port = Number(match[5] ?? 0);
  bytes.writeInt32BE(port, 4);
  return port > 0xffff ? undefined : bytes;
}
