import assert from "node:assert/strict";
import { test } from "node:test";
import { acceptForwarded, forwardedLanes } from "../../src/api/forwarded-requests.ts";
import { Scheduler } from "../../src/base/scheduler/scheduler.ts";
import { systemClock } from "../../src/base/system-ports.ts";
import type { PeerHandlersOptions } from "../../src/core/links/peer-handlers.ts";
import { PeerServer } from "../../src/core/links/peer-server.ts";
import { ActiveCall } from "../../src/server/listener/grpc/active-call.ts";
import { freePorts } from "../../src/tools/local-cluster/free-ports.ts";
import { forwardingHeaders } from "../../src/wire/forwarding.ts";
import { createServer } from "../../src/wire/server/grpc-server.ts";
import { FakeClock } from "../support/fake-clock.ts";
import { refusal } from "../support/refusals.ts";
import { Stubs, until } from "../support/stubs.ts";
import { startEdge, startPair } from "./edge-fixture.ts";

const queries = [{ topic: "orders", partition: 0, position: { named: 1 } }];
const forwarded = { metadata: { "quire-forwarded": "1", "quire-caller": "10.0.0.9:51000" } };

test("a request at the server for brokers has its original caller", () => {
  const caller = { principal: "Zoë", address: "10.0.0.9:51000" };
  const received = {
    getPath: () => "/quire.v1.AdminService/DeleteTopic",
    sendMetadata() {},
    getPeer: () => "10.0.0.2:9801",
    metadata: forwardingHeaders(caller),
  };
  const call = new ActiveCall(received, { isStream: false, remainingMs: () => 1_000 });
  void acceptForwarded(call);
  assert.deepEqual([call.context.caller, call.context.forwarded], [caller, true]);
});

test("forwarded calls count for their original user, and share a lane until the last one ends", () => {
  const scheduler = new Scheduler(new FakeClock());
  const step = forwardedLanes(scheduler);
  const ada = { principal: "ada", address: "client:1" };
  const calls = [ada, ada, { principal: undefined, address: "client:2" }, undefined].map((caller) => {
    const received = {
      getPath: () => "",
      sendMetadata() {},
      getPeer: () => "b:1",
      metadata: forwardingHeaders(caller),
    };
    const call = new ActiveCall(received, { isStream: false, remainingMs: () => 1_000 });
    for (const each of [acceptForwarded, step]) void each(call);
    return call;
  });
  const users = () => Array.from(scheduler.loads().connections, ({ user }) => user);
  calls[0]?.end();
  assert.deepEqual(users(), ["ada", "", "(brokers)"]);
  for (const call of calls) call.end();
  assert.deepEqual(users(), []);
});

test("a client cannot mark its request as forwarded", async (context) => {
  const { asked } = await startPair(context);
  const answer = async () => (await asked.stubs.ask("FetchService.ListOffsets", { queries }, forwarded)).answers[0];
  assert.equal((await answer()).error, null, "the leader answered");
});

test("other brokers reach the unary methods at the peer address once it has started, and their requests end before the broker stops", async (context) => {
  const { server, admin, view } = await startEdge(context);
  view.addTopic("orders");
  const peerServer = new PeerServer({} as PeerHandlersOptions, createServer, systemClock);
  const [port] = await freePorts(1);
  await peerServer.start(`127.0.0.1:${port}`);
  const peer = new Stubs(`127.0.0.1:${port}`);
  context.after(async () => {
    peer.close();
    await peerServer.stop(0);
  });
  await refusal("NOT_READY", () => peer.ask("AdminService.DeleteTopic", { name: "orders" }, forwarded));
  server.addForwardedServices(peerServer);
  let finish = (): void => {};
  admin.answer = () => new Promise<void>((resolve) => (finish = resolve));
  const deletion = peer.ask("AdminService.DeleteTopic", { name: "orders" }, forwarded);
  await until(() => admin.calls.length > 0, "the request arrives");
  let isStopped = false;
  const stopping = server.stop(3_600_000).then(() => {
    isStopped = true;
  });
  await refusal("SHUTTING_DOWN", () => peer.ask("AdminService.DeleteTopic", { name: "orders" }, forwarded));
  assert.equal(isStopped, false);
  finish();
  await deletion;
  await stopping;
  await assert.rejects(
    peer.open("ClusterService.WatchMetadata", {}).next(),
    /does not implement/,
    "every broker has the metadata",
  );
});
