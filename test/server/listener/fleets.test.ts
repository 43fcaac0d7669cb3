/** A port for a fleet beside an ordinary one. All clients have the same address. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { ClientSession } from "../../../src/server/listener/client-session.ts";
import type { AcceptedSocket } from "../../../src/server/listener/listener.ts";
import type { FleetSettings, ListenerLimits } from "../../../src/server/listener/listener-limits.ts";
import type { ByteSocket, ListenOptions } from "../../../src/server/listener/socket-port.ts";
import { SocketServer } from "../../../src/server/listener/socket-server.ts";
import { PLAINTEXT } from "../../../src/wire/tls/connection-security.ts";
import { settle } from "../../support/fake-clock.ts";
import { immediateLane } from "../../support/immediate-lane.ts";
import { NO_LIMITS } from "../../support/quotas.ts";
import { recordingLogger } from "../../support/recording-logger.ts";
import { until } from "../../support/until.ts";
import { connection, password } from "../security/logins/login-fixture.ts";
import { guardsFixture, MESSAGES } from "./guards-fixture.ts";

const LASTING = { clientId: "c1", timeoutMs: Number.POSITIVE_INFINITY };

async function scene(fleet: Partial<FleetSettings>, limits: Partial<ListenerLimits> = {}, descriptorsMax?: number) {
  const { fixture, guards } = guardsFixture();
  const { clock, metrics, view } = fixture;
  const ports = new Map<string, ListenOptions>();
  const accepted: ClientSession[] = [];
  const inspected = new Set<ClientSession>();
  const sockets = new SocketServer({
    lane: immediateLane,
    ...{ tls: undefined, view, clock, metrics, limits, logger: recordingLogger([]) },
    openSession: (options) => new ClientSession(guards, clock, options),
    async listenSockets(options) {
      ports.set(options.address, options);
      return { descriptorsMax, close() {} };
    },
  });
  const accept = ({ session, ended }: AcceptedSocket) => {
    accepted.push(session);
    return { unsentBytes: 0, inspect: () => inspected.add(session), drain() {}, close: ended };
  };
  for (const port of [
    { listen: "other" },
    { listen: "fleet", fleet: { connectionsMax: 10_000, anonymousUser: "", ...fleet } },
  ]) {
    await sockets
      .serve({ ...port, name: port.listen, title: "toy", advertise: "" }, { messages: MESSAGES, accept })
      .start();
  }
  const tryConnect = (port: string): ClientSession | undefined => {
    const at = accepted.length;
    ports.get(port)?.accept({ on() {}, destroy() {} } as unknown as ByteSocket, {
      host: "10.0.0.1",
      address: `10.0.0.1:${at}`,
      security: PLAINTEXT,
    });
    return accepted[at];
  };
  return {
    fixture,
    inspected,
    tryConnect,
    connect: (port = "fleet") => tryConnect(port) ?? assert.fail("the connection was refused"),
  };
}

test("2,500 devices log in at their first attempt, although their address is slowed down and one device keeps failing", async () => {
  const { fixture, connect, inspected } = await scene({}, { strangers: 100 });
  const { clock, view } = fixture;
  await fixture.setPassword("broken", "right secret");
  const { sha256 = "", sha512 = "" } = view.access.user("broken")?.password ?? {};
  const users = Array.from({ length: 2_500 }, (_, at) => `device-${at}`);
  for (const user of users) view.access.apply({ kind: "set-user", user, password: { sha256, sha512 } });
  for (const user of [...users.slice(0, 10), "broken"])
    await assert.rejects(fixture.logIn(password(user, "old secret"), connection()));

  const silent = connect();
  const refusals: Promise<void>[] = [];
  const logins = users.map((user, at) => {
    if (at % 100 === 0)
      refusals.push(
        assert.rejects(connect().login.logIn(password("broken", "old secret"), ""), { reason: "CREDENTIALS_REFUSED" }),
      );
    return connect().login.logIn(at % 5 === 0 ? fixture.createToken(user) : password(user, "right secret"), "");
  });
  logins.push(connect("other").login.logIn(password("broken", "right secret"), ""));
  await settle();
  // The address waits once for its last wrong guess.
  clock.advance(1_000);
  await Promise.all(logins);
  assert.equal(silent.closed.aborted, true, "a connection without credentials still gives way");
  clock.advance(1_000);
  await Promise.all(refusals);
  await until(() => inspected.size > users.length);
});

test("a fleet and the other protocols take no connections from each other, and a fleet leaves file descriptors free", async () => {
  for (const [descriptorsMax, expected] of [
    [undefined, 8],
    [8, 6],
  ]) {
    const { tryConnect } = await scene({ connectionsMax: 8 }, { connections: 2 }, descriptorsMax);
    const fill = (port: string): number => Array.from({ length: 10 }, () => tryConnect(port)).filter(Boolean).length;
    assert.deepEqual([fill("fleet"), fill("other")], [expected, 2]);
  }
});

test("the anonymous user admits only clients of the fleet that send no credentials, under its rules", async () => {
  const { connect } = await scene({ anonymousUser: "guest" });
  await assert.rejects(connect("other").login.logIn(undefined, ""), { reason: "CREDENTIALS_REQUIRED" });
  await assert.rejects(connect().login.logIn(password("guest", "any"), ""), { reason: "CREDENTIALS_REFUSED" });
  const session = connect();
  await session.login.logIn(undefined, "");
  await assert.rejects(
    async () => session.call("Connect", LASTING).require([{ operation: "write", resource: "mqtt", name: "a" }]),
    /user guest may not publish/,
  );
});

test("the long-lived call of a device can be copied, obeys a later quota, and ends with its session", async () => {
  const { connect, fixture } = await scene({ anonymousUser: "guest" });
  const session = connect();
  await session.login.logIn(undefined, "");
  const copy = { ...session.call("Connect", LASTING) };
  const missing = Object.keys(session.call("Request", { ...LASTING, timeoutMs: 1 })).filter((name) => !(name in copy));
  assert.deepEqual(missing, []);
  const { turn, charge, signal } = copy;
  assert.equal(turn({ bytesInPerSecond: 1_000 }), undefined);
  fixture.view.access.apply({
    kind: "set-quota",
    quota: { ...NO_LIMITS, user: "guest", clientId: "", bytesInPerSecond: 10 },
  });
  charge({ bytesInPerSecond: 1_000 });
  const waiting = turn({ bytesInPerSecond: 1 });
  session.close(new QuireError("CANCELLED", "the client has gone"));
  await assert.rejects(async () => waiting, { reason: "CANCELLED" });
  assert.equal(signal.aborted, true);
});
