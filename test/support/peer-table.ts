/**
 * Checks released requests between brokers against their table. Other releases rely on every column, so a change of a
 * line is a fault.
 */
import assert from "node:assert/strict";
import { ownCall } from "../../src/base/call-context.ts";
import { nodeId } from "../../src/base/ids.ts";
import { defaultQueueSettings } from "../../src/base/queues/queue-settings.ts";
import type { Destination } from "../../src/server/routing/forwarder.ts";
import type { BrokerCall, PartitionCall, PeerCall, PeerRpc } from "../../src/server/routing/peers/peer-call.ts";
import { Peers, type PeersOptions } from "../../src/server/routing/peers/peers.ts";
import type { RemoteBroker } from "../../src/server/routing/remote-broker.ts";
import type { Routing } from "../../src/server/routing/routing.ts";
import { FakeClock } from "./fake-clock.ts";
import { noPipes } from "./local-peers.ts";

type Sender = (request: never) => Promise<unknown>;

/** The requests of clients always travel as RPCs. */
const call = { ...ownCall(() => 1_000), caller: { principal: "ann", address: "127.0.0.1:1" } };

/** Remembers how to send each kind. */
class RecordingPeers extends Peers {
  readonly kinds = new Map<string, Sender>();

  override define<Request extends object, Answer>(row: PeerCall<Request, Answer>) {
    const ask = super.define(row);
    this.#record(row, (request) => ask(request, call));
    return ask;
  }

  override defineForBrokers<Request extends object, Answer>(row: BrokerCall<Request, Answer>) {
    const ask = super.defineForBrokers(row);
    this.#record(row, (request) => ask(nodeId(2), request, call));
    return ask;
  }

  override defineForPartitions<Request extends { topic: string; partition: number }, Answer>(
    row: PartitionCall<Request, Answer>,
  ) {
    const ask = super.defineForPartitions(row);
    this.#record(row, ({ requests }: { requests: Request[] }) => ask.each(requests, call));
    return ask;
  }

  #record({ rpc = "operations", kind }: Pick<BrokerCall<never, unknown>, "rpc" | "kind">, send: Sender): void {
    this.kinds.set(`${rpc}/${kind}`, send);
  }
}

/** The broker knows the topic `t` with the queue group `q`, whose id is 7, and the producer `p`, whose id is 5. */
function setUp() {
  const sent = { line: "", route: "" };
  const ask = async (rpc: PeerRpc, request: object) => {
    sent.line = `${rpc} ${JSON.stringify(request)}`;
    return [];
  };
  const via = (to: Destination | "broker", writes: boolean): RemoteBroker => {
    sent.route = `${typeof to === "string" ? to : `${to.topic}/${to.partition}`} | ${writes ? "writes" : "reads"}`;
    return { ask } as unknown as RemoteBroker;
  };
  const forwarder: PeersOptions["forwarder"] = {
    run: (_call, { to, writes, remote }) => remote(via(to, writes), nodeId(2)),
    runAt: (to, _call, { writes, remote }) => remote(via("broker", writes), to),
    runEach: async (_call, { items, writes, remote }) => [
      ...(await remote(via(items[0] ?? assert.fail(), writes), items, nodeId(2))),
    ],
  };
  const group = { id: 7, topic: "t", name: "q", settings: defaultQueueSettings("t", "q") };
  const queues = { view: { group: (id: number) => (id === 7 ? group : undefined), groupsOf: () => [group] } };
  const view = {
    ready: true,
    topic: () => ({}),
    producerName: (id: number) => (id === 5 ? "p" : undefined),
  };
  const parts = { view, queues } as unknown as Routing;
  const peers = new RecordingPeers({ view: parts.view, clock: new FakeClock(), forwarder, dialPipe: noPipes });
  return { sent, peers, routing: { ...parts, peers } };
}

/**
 * A line of the table is `RPC JSON | destination | reads or writes | permissions`. Every kind that `define` adds must
 * have one.
 */
export async function checkPeerTable(define: (routing: never) => unknown, table: string): Promise<void> {
  const { sent, peers, routing } = setUp();
  define(routing as never);
  const unlisted = new Set(peers.kinds.keys());
  for (const expected of table.trim().split("\n")) {
    const [, rpc, json = ""] = /^(\w+) (.*?) \|/.exec(expected) ?? assert.fail(expected);
    const { kind, ...request } = JSON.parse(json);
    const send = peers.kinds.get(`${rpc}/${kind}`) ?? assert.fail(`no row has the kind ${kind}`);
    unlisted.delete(`${rpc}/${kind}`);
    await send(request as never);
    const needs = peers
      .needs(rpc as PeerRpc, JSON.parse(json))
      .map(({ operation, resource, name }) => `${operation} ${resource} ${name}`.trim());
    assert.equal(`${sent.line} | ${sent.route} | ${needs.join(", ") || "none"}`, expected);
  }
  assert.deepEqual([...unlisted], [], "every kind is in the table");
}
