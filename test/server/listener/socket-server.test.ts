/** Two protocols on one server, on the simulated network. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { ClientSession } from "../../../src/server/listener/client-session.ts";
import type { AcceptedSocket, SocketProtocol } from "../../../src/server/listener/listener.ts";
import type { ListenerLimits } from "../../../src/server/listener/listener-limits.ts";
import type { ByteSocket } from "../../../src/server/listener/socket-port.ts";
import { SocketServer } from "../../../src/server/listener/socket-server.ts";
import { TestNetwork } from "../../simulation/network/test-network.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { guardsFixture, MESSAGES } from "./guards-fixture.ts";

async function scene(limits: Partial<ListenerLimits> = {}) {
  const net = new TestNetwork();
  const { fixture, guards } = guardsFixture();
  const { clock, metrics } = fixture;
  const view = { ready: true };
  const accepted: AcceptedSocket[] = [];
  /** It never finishes draining. */
  const protocol: SocketProtocol = {
    messages: MESSAGES,
    accept(each) {
      accepted.push(each);
      each.socket.on("close", each.ended);
      const close = (error?: Error): void => {
        if (error !== undefined) each.failed(error);
        each.socket.destroy();
      };
      return { unsentBytes: 0, inspect() {}, drain() {}, close };
    },
  };
  const sockets = new SocketServer({
    lane: immediateLane,
    ...{
      listenSockets: net.server.ports.listenSockets,
      tls: undefined,
      view,
      clock,
      metrics,
      limits,
      logger: recordingLogger([]),
    },
    openSession: (options) => new ClientSession(guards, clock, options),
  });
  const serve = (name: string, port: number) =>
    sockets.serve({ name, title: name, listen: `server:${port}`, advertise: "" }, protocol);
  const [one, two] = [serve("one", 1), serve("two", 2)] as const;
  await Promise.all([one.start(), two.start()]);
  return {
    ...{ net, fixture, view, accepted, serve, one, two },
    async connect(port: number): Promise<ByteSocket> {
      const socket = net.client.ports.connectSocket(`server:${port}`).on("error", () => {});
      socket.resume();
      await net.pass(100);
      return socket;
    },
    closes: (protocol: string, reason: string) => metrics.count("quire_connections_closed_total", { protocol, reason }),
  };
}

test("the limit on connections holds for all protocols together, and a closed connection makes room", async () => {
  const { connect, accepted, closes, one, two, net } = await scene({ connections: 2 });
  const clients = [await connect(1), await connect(2), await connect(2)];
  assert.deepEqual(
    [clients.map(({ readableEnded }) => readableEnded), closes("two", "too_many")],
    [[false, false, true], 1],
  );
  accepted[0]?.socket.destroy();
  await net.pass(100);
  await connect(2);
  assert.deepEqual([one.connections, two.connections, accepted[0]?.session.closed.aborted], [0, 2, true]);
});

test("the oldest connection without a login gives way to one of any protocol, and only a login lifts the deadline", async () => {
  const { connect, accepted, closes, fixture, net } = await scene({ strangers: 2, loginMs: 5_000 });
  const clients = [await connect(1), await connect(2), await connect(2)];
  assert.equal(closes("one", "too_many"), 1);
  fixture.view.access.apply({ kind: "set-user", user: "ada" });
  await accepted[1]?.session.login.logIn(fixture.createToken("ada"), "");
  fixture.clock.advance(6_000);
  await net.pass(100);
  assert.deepEqual(
    [clients.map(({ readableEnded }) => readableEnded), closes("two", "login")],
    [[true, false, true], 1],
  );
});

test("a client whose work always waits for its turn has longer to log in, but not for ever", async () => {
  const { connect, accepted, closes, fixture } = await scene({ loginMs: 2_000 });
  await connect(1);
  Object.defineProperty(accepted[0]?.session.lane, "isBehind", { value: true });
  fixture.clock.advance(20_000);
  assert.equal(closes("one", "login"), 0);
  fixture.clock.advance(1_000);
  assert.equal(closes("one", "login"), 1);
});

test("a broker that is catching up passes no connection to a protocol", async () => {
  const { connect, accepted, closes, view } = await scene();
  view.ready = false;
  await connect(1);
  assert.deepEqual([accepted, closes("one", "not_ready")], [[], 1]);
});

test("a listener that stops yields while it ends many connections, and ends them all", async (context) => {
  const { accepted, fixture, net, one } = await scene();
  for (let count = 0; count < 300; count++) net.client.ports.connectSocket("server:1").on("error", () => {});
  await net.pass(100);
  const turns = context.mock.method(immediateLane, "turn");
  const stopped = one.stop(500);
  assert.equal(accepted.filter(({ session }) => session.signal.aborted).length, 256);
  await net.pass(0);
  fixture.clock.advance(500);
  await stopped;
  assert.deepEqual([turns.mock.callCount(), one.connections], [2, 0]);
});

test("a listener that stops ends the waits at once and its connections after the grace, and leaves the other protocol alone", async () => {
  const { connect, accepted, fixture, net, one, two } = await scene();
  const clients = [await connect(1), await connect(2)];
  const stopped = one.stop(500);
  assert.deepEqual(
    [accepted.map(({ session }) => session.signal.reason?.reason), accepted[0]?.socket.destroyed],
    [["SHUTTING_DOWN", undefined], false],
  );
  fixture.clock.advance(500);
  await stopped;
  await net.pass(100);
  assert.deepEqual([clients.map(({ readableEnded }) => readableEnded), one.connections], [[true, false], 0]);
  const last = two.stop(500);
  fixture.clock.advance(500);
  await last;
  assert.equal(fixture.clock.timers, 0);
});

test("an address that is taken names the setting of its protocol", async () => {
  const { serve } = await scene();
  await assert.rejects(serve("three", 1).start(), {
    reason: "INVALID_SETTING",
    message: /EADDRINUSE.*\(three\.listen\)/,
  });
});
