/** The contract of `ListenSockets`, on a real network and on the simulated one. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { splitAddress } from "../../../src/base/address.ts";
import { MIB } from "../../../src/base/limits.ts";
import { listenNodeSockets } from "../../../src/server/listener/node-sockets.ts";
import type { ByteSocket, ListenSockets, Peer } from "../../../src/server/listener/socket-port.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { TestNetwork } from "../../simulation/network/test-network.ts";

interface Network {
  readonly address: string;
  readonly listen: ListenSockets;
  connect(address: string): ByteSocket;
  reset(client: ByteSocket): void;
}

async function scene({ address, listen, connect, reset }: Network) {
  const sockets: ByteSocket[] = [];
  const kept = (socket: ByteSocket): ByteSocket => {
    sockets.push(socket);
    return socket.on("error", () => {});
  };
  let accept = (_socket: ByteSocket, _peer: Peer): void => {};
  const options = {
    address,
    tls: undefined,
    accept: (socket: ByteSocket, peer: Peer) => accept(kept(socket), peer),
    failed: assert.ifError,
  };
  const port = await listen(options);
  const dial = (): ByteSocket => kept(connect(address));
  return {
    ...{ port, dial, reset, listenAgain: () => listen(options) },
    async pair() {
      const accepted = new Promise<[ByteSocket, Peer]>((resolve) => {
        accept = (...both) => resolve(both);
      });
      const client = dial();
      const [[server, peer]] = await Promise.all([accepted, once(client, "connect")]);
      return { client, server, peer };
    },
    close(): void {
      port.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}

/** Unlike an iterator, leaves the socket open for writes. */
async function readToEnd(socket: ByteSocket): Promise<Buffer> {
  const chunks: Buffer[] = [];
  await once(socket.on("data", (chunk) => chunks.push(chunk)).resume(), "end");
  return Buffer.concat(chunks);
}

const codeOf = async (socket: ByteSocket): Promise<unknown> => (await once(socket, "error"))[0].code;
const closed = (socket: ByteSocket): Promise<unknown> =>
  new Promise((resolve) => (socket.closed ? resolve(true) : socket.once("close", resolve)));
/** Its length is a prime, so that a misplaced piece shows. */
const PATTERN = Buffer.from(Array.from({ length: 251 }, (_, at) => at));

const CLAIMS: Record<string, (given: Awaited<ReturnType<typeof scene>>) => Promise<void>> = {
  async "bytes arrive in order, and a server can answer after the client has ended its side"({ pair }) {
    const { client, server } = await pair();
    for (const text of ["one ", "two"]) client.write(text);
    client.end();
    assert.equal(String(await readToEnd(server)), "one two");
    server.end("three");
    assert.equal(String(await readToEnd(client)), "three");
    await Promise.all([closed(client), closed(server)]);
    assert.deepEqual([server.bytesRead, server.bytesWritten], [7, 5]);
  },
  async "each connection has an address of its own"({ pair }) {
    const [{ peer: first }, { peer: second }] = [await pair(), await pair()];
    assert.notEqual(first.address, second.address);
    assert.deepEqual([splitAddress(first.address).host, first.security.isEncrypted], [first.host, false]);
  },
  async "a client that does not read holds up the server's writes, and gets all of them when it reads, also after destroySoon"({
    pair,
  }) {
    const { client, server } = await pair();
    const bytes = Buffer.alloc(24 * MIB, PATTERN);
    server.write(bytes);
    server.destroySoon();
    // Round trips on another connection give the bytes time to move.
    for (let round = 0; round < 3; round++) await pair();
    assert.ok(server.writableLength > 0);
    assert.ok(client.readableLength < MIB);
    assert.ok((await buffer(client)).equals(bytes));
    await closed(server);
  },
  async "destroy ends the other side in order, whose writes then fail"({ pair }) {
    const { client, server } = await pair();
    server.write("last", () => server.destroy());
    assert.equal(String(await readToEnd(client)), "last");
    const write = (): boolean => client.write("more", (error) => error ?? void pair().then(write, () => {}));
    write();
    assert.match(String(await codeOf(client)), /EPIPE|ECONNRESET/);
  },
  async "a reset is an error, and closes the socket"({ pair, reset }) {
    const { client, server } = await pair();
    reset(client);
    assert.equal(await codeOf(server.resume()), "ECONNRESET");
    await closed(server);
  },
  async "a closed port refuses connections, and keeps those that it has accepted"({ pair, port, dial }) {
    const { client, server } = await pair();
    port.close();
    assert.equal(await codeOf(dial()), "ECONNREFUSED");
    client.end("still");
    assert.equal(String(await readToEnd(server)), "still");
  },
  async "an address has one listener"({ listenAgain }) {
    await assert.rejects(listenAgain(), /EADDRINUSE/);
  },
};

for (const [claim, check] of Object.entries(CLAIMS)) {
  const run = async (network: Network): Promise<void> => {
    const given = await scene(network);
    await check(given).finally(given.close);
  };

  test(`real: ${claim}`, async () => {
    const [port] = await freePorts(1);
    await run({
      address: `127.0.0.1:${port}`,
      listen: listenNodeSockets,
      connect: (address) => connect({ ...splitAddress(address), allowHalfOpen: true }),
      reset: (client) => void (client as ReturnType<typeof connect>).resetAndDestroy(),
    });
  });

  test(`simulated: ${claim}`, async () => {
    const net = new TestNetwork();
    const reset = (): void => net.network.faults.reset("client", "server");
    await net.until(
      run({
        address: "server:1",
        listen: net.server.ports.listenSockets,
        connect: net.client.ports.connectSocket,
        reset,
      }),
    );
  });
}

test("simulated: bytes wait while a partition lasts, and the death of a process resets its sockets", async () => {
  const net = new TestNetwork(1, { resetStalledAfterMs: undefined });
  const given = await scene({
    address: "server:1",
    listen: net.server.ports.listenSockets,
    connect: net.client.ports.connectSocket,
    reset() {},
  });
  const { client, server } = await net.until(given.pair());
  net.network.faults.partition(["client"], ["server"]);
  client.write("late");
  await net.pass(10_000);
  assert.equal(server.read(), null);
  net.network.faults.heal();
  await net.pass(10_000);
  assert.equal(String(server.read()), "late");
  net.server.process.die();
  server.write("never");
  assert.equal(await net.until(codeOf(client.resume())), "ECONNRESET");
  assert.equal(client.bytesRead, 0);
});
