import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { gate } from "../../client/harness.ts";
import { until } from "../../support/until.ts";
import { ask, serveConsole } from "./harness.ts";

/** Opens a connection that sends only `text`. */
async function open(context: TestContext, address: string, text = ""): Promise<Socket> {
  const socket = connect(Number(address.split(":")[1]), "127.0.0.1").on("error", () => {});
  context.after(() => socket.destroy());
  await once(socket, "connect");
  socket.write(text);
  socket.resume();
  return socket;
}

test("a body that is too large or of unknown size is refused before it is read", async (context) => {
  const { address } = await serveConsole(context);
  const headers = { "content-type": "application/json", origin: `http://${address}` };
  const send = async (body: string, more = {}): Promise<[number, string]> => {
    const answer = await ask(address, "/api/topics", { method: "POST", headers: { ...headers, ...more }, body });
    return [answer.status, JSON.parse(answer.body.toString()).message];
  };
  const large = " ".repeat(5 * MIB);
  assert.deepEqual(await send(large, { "content-length": String(large.length) }), [
    413,
    "the body is larger than 4194304 bytes",
  ]);
  assert.deepEqual(await send("{}", { "transfer-encoding": "chunked" }), [
    411,
    "a request with a body needs the header Content-Length",
  ]);
});

test("requests that never become complete are ended", async (context) => {
  const { address } = await serveConsole(context, { timeouts: { headersMs: 100, requestMs: 200 } });
  const post = `POST /api/topics HTTP/1.1\r\nHost: ${address}\r\nOrigin: http://${address}\r\nContent-Type: application/json\r\nContent-Length: 100\r\n\r\n{`;
  const sockets = await Promise.all(["", "GET / HTTP/1.1\r\nHo", post].map((text) => open(context, address, text)));
  await until(() => sockets.every((socket) => socket.destroyed));
});

test("256 connections are served, and the next one when one of them has ended", async (context) => {
  const { address } = await serveConsole(context);
  const sockets = await Promise.all(Array.from({ length: 256 }, () => open(context, address)));
  const next = await open(context, address);
  await until(() => next.destroyed);
  assert.ok(sockets.every((socket) => !socket.destroyed));
  sockets[0]?.destroy();
  await until(() =>
    ask(address, "/api/cluster").then(
      ({ status }) => status === 503,
      () => false,
    ),
  );
});

test("a request that waits behind another one on its connection begins only at its turn", async (context) => {
  const { open: answer, opened: answered } = gate();
  let begun = 0;
  const brokers = async (): Promise<readonly string[]> => {
    begun += 1;
    await answered;
    return [];
  };
  const { address } = await serveConsole(context, { brokers });
  await open(context, address, `GET /api/cluster HTTP/1.1\r\nHost: ${address}\r\n\r\n`.repeat(3));
  await until(() => begun > 0);
  assert.equal(begun, 1);
  answer();
  await until(() => begun === 3);
});
