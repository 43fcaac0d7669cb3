/**
 * Passes a call on to the broker that its header `quire-broker` names, for clients that know the leaders but can reach
 * only one address. The client keeps its own sequences, sessions and leases, so it has the same guarantees as on a
 * direct connection, also if this broker dies.
 */

import { QuireError } from "../base/errors.ts";
import type { NodeId } from "../base/ids.ts";
import { notConnected } from "../base/refusals.ts";
import { isLarge } from "../base/topics/size-limits.ts";
import type { LocalQueues } from "../core/broker/queues/local-queues.ts";
import type { BrokerInfo, ClusterView } from "../core/cluster/view.ts";
import type { ActiveCall } from "../server/listener/grpc/active-call.ts";
import type { ServerStream } from "../server/listener/grpc/server-stream.ts";
import type { BrokerStream, BrokerStreamEvents, BrokerStreams } from "../wire/broker-streams.ts";
import { DESTINATION_KEY, isTunnelled, tunnelHeaders } from "../wire/forwarding.ts";
import type { ProduceRequest } from "../wire/messages/messages.ts";
import type { BidiMethod, ServerStreamMethod, UnaryMethod } from "../wire/method.ts";
import { produceService, transactionService } from "../wire/services.ts";
import type { BrokerCalls } from "./broker-calls.ts";
import { tunnelledSubscriptions } from "./connections/tunnelled-subscriptions.ts";
import type { MethodTable } from "./method-row.ts";
import { type Sized, TunnelledStream } from "./tunnelled-stream.ts";

type Method = UnaryMethod<unknown, unknown> | ServerStreamMethod<unknown, unknown> | BidiMethod<unknown, unknown>;

const hasLargeBatches = (request: unknown): boolean =>
  isLarge((request as ProduceRequest).batches.reduce((sum, { batch }) => sum + (batch?.body.length ?? 0), 0));

const misdirected = (self: NodeId, to: NodeId): QuireError =>
  new QuireError("NOT_READY", `broker ${self} has just learned that this stream is for broker ${to}; open it again`);

interface Route {
  readonly to: BrokerInfo;
  readonly method: Method;
}

export interface TunnelOptions {
  readonly view: Pick<ClusterView, "self" | "brokers" | "isAlive" | "watch">;
  readonly queues: Pick<LocalQueues, "view">;
  /** This broker answers a method itself unless its row says `isTunnelled`. */
  readonly methods: MethodTable;
  readonly calls: BrokerCalls;
  readonly streams: BrokerStreams<BrokerInfo>;
}

export class Tunnel {
  readonly #options: TunnelOptions;

  constructor(options: TunnelOptions) {
    this.#options = options;
  }

  /** Returns the answer of the other broker, or undefined if the call is for this one. */
  call(call: ActiveCall): Promise<unknown> | undefined {
    const route = this.#routeOf(call);
    return (
      route &&
      this.#options.calls.call(
        route.to,
        call.context,
        route.method as UnaryMethod<unknown, unknown>,
        call.request as never,
      )
    );
  }

  /** Connects the stream with the other broker. Returns false if it is for this one. */
  open(call: ActiveCall, stream: ServerStream<unknown>): boolean {
    const route = this.#routeOf(call);
    if (route === undefined) {
      this.#endIfMisdirected(call, stream);
      return false;
    }
    // The other broker applies the quotas, because only it can hold records back without delaying the heartbeats among
    // them.
    call.quota = undefined;
    const observer = tunnelledSubscriptions(call, this.#options.queues);
    const drains = call.method === produceService.Produce.path;
    const clientLost = call.method === transactionService.EndTransactions.path ? { clientLost: true } : undefined;
    new TunnelledStream(stream, {
      open: (events) => this.#openAt(route, call, events),
      drains,
      isLarge: drains ? hasLargeBatches : undefined,
      clientLost,
      observer,
    });
    return true;
  }

  /**
   * Ends a stream for an unknown address when the view learns that another broker has that address. The client would
   * otherwise keep the stream, and be refused on it for ever.
   */
  #endIfMisdirected(call: ActiveCall, stream: ServerStream<unknown>): void {
    const { view, methods } = this.#options;
    if (!isTunnelled(call.headers) || this.#destinationOf(call) !== undefined) return;
    if (methods.get(call.method)?.isTunnelled !== true) return;
    const unwatch = view.watch(() => {
      const nodeId = this.#destinationOf(call)?.nodeId ?? view.self;
      if (nodeId !== view.self) stream.fail(misdirected(view.self, nodeId));
    });
    call.onEnd(unwatch);
  }

  #destinationOf({ headers }: ActiveCall): BrokerInfo | undefined {
    const [address] = headers.get(DESTINATION_KEY);
    return address === undefined
      ? undefined
      : this.#options.view.brokers().find((broker) => broker.address === address);
  }

  #openAt(
    { to, method }: Route,
    { context: { caller }, headers, request }: ActiveCall,
    events: BrokerStreamEvents<Sized>,
  ): BrokerStream<unknown> {
    const { streams } = this.#options;
    const sized = {
      ...method,
      responseDeserialize: (bytes: Buffer): Sized => ({
        message: method.responseDeserialize(bytes),
        bytes: bytes.length,
      }),
    };
    if (method.requestStream)
      return streams.open(to, sized as BidiMethod<unknown, Sized>, events, caller, tunnelHeaders(headers));
    return {
      ...streams.openServerStream(to, sized as ServerStreamMethod<unknown, Sized>, request as never, events, caller),
      send() {},
      halfClose() {},
    };
  }

  /**
   * An unknown address means this broker: it may be that of a load balancer. If the view lags, the refusal makes the
   * client try again.
   */
  #routeOf(call: ActiveCall): Route | undefined {
    const { view } = this.#options;
    const to = this.#destinationOf(call);
    if (to === undefined || to.nodeId === view.self) return undefined;
    // This broker may be the one that is cut off. It would hold any request until its search for a leader ends, while
    // the client could ask another one.
    if (!view.isAlive(to.nodeId)) throw notConnected(to.nodeId);
    const row = this.#options.methods.get(call.method);
    if (row?.isTunnelled !== true) return undefined;
    return { to, method: row.method as Method };
  }
}
