import assert from "node:assert/strict";
import { once } from "node:events";
import type { Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { listenNodeSockets } from "../../../src/server/listener/node-sockets.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { ProxyGate } from "../../../src/wire/proxy/proxy-gate.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { until } from "../../support/until.ts";
import { connectRaw } from "../tls/tls-fixture.ts";
import { LOCAL_HEADER, TEXT_HEADER } from "./headers.ts";

/** A port that answers with the host of its client and the first bytes that it has read. */
async function scene(context: TestContext, balancer = "127.0.0.0/8") {
  const [clock, [port = 0]] = [new FakeClock(), await freePorts(1)];
  const warnings: string[] = [];
  const listening = await listenNodeSockets({
    address: `127.0.0.1:${port}`,
    tls: undefined,
    proxyGate: new ProxyGate({ balancers: [balancer], clock, logger: recordingLogger(warnings), waitingMax: 2 }),
    accept: (socket, { host }) => socket.once("data", (bytes) => socket.end(`${host} ${bytes}`)).resume(),
    failed: assert.ifError,
  });
  context.after(() => listening.close());
  return { clock, warnings, listening, send: (bytes: Buffer | string) => connectRaw(context, port, bytes) };
}

const answerOf = async (socket: Socket): Promise<string> => String(await once(socket, "data"));
const closeOf = (socket: Socket): Promise<void> => until(() => socket.closed);

test("a balancer's connection has the address in its header, or its own for a health check", async (context) => {
  const { send, clock } = await scene(context);
  assert.equal(await answerOf(send(`${TEXT_HEADER}hello`)), "192.0.2.7 hello");
  assert.equal(await answerOf(send(`${TEXT_HEADER}${TEXT_HEADER}`)), `192.0.2.7 ${TEXT_HEADER}`);
  const split = send(LOCAL_HEADER.subarray(0, 5));
  await until(() => clock.timers === 1);
  split.write(Buffer.concat([LOCAL_HEADER.subarray(5), Buffer.from("ping")]));
  assert.equal(await answerOf(split), "127.0.0.1 ping");
  assert.equal(clock.timers, 0);
});

test("the header of an address that is not listed means nothing", async (context) => {
  const { send } = await scene(context, "192.0.2.1");
  assert.equal(await answerOf(send(TEXT_HEADER)), `127.0.0.1 ${TEXT_HEADER}`);
});

test("a balancer's connection without a header is closed, with a warning unless it has sent nothing", async (context) => {
  const { send, warnings } = await scene(context);
  await closeOf(send("").end());
  assert.equal(warnings.length, 0);
  await closeOf(send("hello"));
  assert.equal(warnings.length, 1);
});

test("connections wait for their header in limited number, for a limited time, and not beyond a stop", async (context) => {
  const { send, clock, listening } = await scene(context);
  const oldest = send("PROXY");
  await until(() => clock.timers === 1);
  const others = [send(""), send("PROXY")];
  await closeOf(oldest);
  assert.equal(clock.timers, 2);
  clock.advance(10_000);
  await Promise.all(others.map(closeOf));
  const last = send("");
  await until(() => clock.timers === 1);
  listening.close();
  await closeOf(last);
});
