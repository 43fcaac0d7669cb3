import { createServer } from "node:net";
import { assert } from "../../base/assert.ts";
import { QuireError } from "../../base/errors.ts";

/** Whether a server can listen on a port of the loopback interface now. */
export const isFree = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer();
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });

/** @throws QuireError INVALID_SETTING if one of the ports is in use */
export async function checkPorts(ports: readonly number[], portBase: number, option = "--port-base"): Promise<void> {
  for (const port of ports) {
    if (await isFree(port)) continue;
    throw new QuireError(
      "INVALID_SETTING",
      `port ${port} is in use; ` +
        `is a cluster running here already? To start another one, choose other ports: ${option} ${portBase + 1000}`,
    );
  }
}

/**
 * The range of the ports that `freePorts` returns. It is below the range that operating systems use for outgoing
 * connections (from 32,768 on Linux, from 49,152 on macOS and Windows). Otherwise, a connection could take the port of
 * a broker that is down.
 */
const PORT_MIN = 10_000;
const PORT_END = 32_768;
/** The number of ports in a block. A process reserves a block by listening on the first port of the block. */
const BLOCK_PORTS = 256;
const BLOCKS = Math.floor((PORT_END - PORT_MIN) / BLOCK_PORTS);

/** The unused ports of the block that this process has reserved. */
let block = { next: 0, end: 0 };

/**
 * Returns consecutive free ports of the loopback interface. While this process is running, the function gives these
 * ports to no other process, so a broker that was killed can use its port again.
 *
 * @param count from 1 to 255
 * @throws QuireError INVALID_SETTING if there are no such ports
 */
export async function freePorts(count: number): Promise<number[]> {
  assert(
    count >= 1 && count < BLOCK_PORTS,
    () => `${count} ports are requested, at least 1 and fewer than ${BLOCK_PORTS}`,
  );
  for (let tries = 0; tries <= BLOCKS; tries += 1) {
    const ports = await takeFromBlock(count);
    if (ports !== undefined) return ports;
    block = await claimBlock();
  }
  throw new QuireError(
    "INVALID_SETTING",
    `no ${count} consecutive ports between ${PORT_MIN} and ${PORT_END} are free; choose the ports yourself`,
  );
}

/** Takes `count` consecutive free ports from the block and returns them. Returns undefined if the block has too few. */
async function takeFromBlock(count: number): Promise<number[] | undefined> {
  while (block.next + count <= block.end) {
    const ports = Array.from({ length: count }, (_, at) => block.next + at);
    // This comes before the first `await`, so that concurrent calls get different ports.
    block.next += count;
    const free = await Promise.all(ports.map(isFree));
    if (free.every(Boolean)) return ports;
  }
  return undefined;
}

async function claimBlock(): Promise<{ next: number; end: number }> {
  for (let at = 0; at < BLOCKS; at += 1) {
    const first = PORT_MIN + ((process.pid + at) % BLOCKS) * BLOCK_PORTS;
    if (await isClaimed(first)) return { next: first + 1, end: first + BLOCK_PORTS };
  }
  throw new QuireError(
    "INVALID_SETTING",
    `other processes use or have reserved all ports between ${PORT_MIN} and ${PORT_END}; choose the ports yourself`,
  );
}

/** If a port is free, occupies the port until this process ends. Returns whether the port was free. */
const isClaimed = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy());
    server.once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => {
      server.unref();
      resolve(true);
    });
  });
