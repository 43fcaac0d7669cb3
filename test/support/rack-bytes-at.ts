const SERIES = /^quire_rack_bytes_total\{traffic="(\w+)_reads",rack="(\w+)"\} (\S+)$/gm;

/** Returns the bytes that the brokers with these HTTP addresses have read for consumers with a rack. */
export async function rackBytesAt(addresses: readonly string[]) {
  const bytes = { all: 0, crossed: 0, fromFollowers: 0 };
  for (const address of addresses) {
    const metrics = await (await fetch(`http://${address}/metrics`)).text();
    for (const [, role, rack, value] of metrics.matchAll(SERIES)) {
      if (rack !== "unknown") bytes.all += Number(value);
      if (rack === "other") bytes.crossed += Number(value);
      if (role === "follower") bytes.fromFollowers += Number(value);
    }
  }
  return bytes;
}
