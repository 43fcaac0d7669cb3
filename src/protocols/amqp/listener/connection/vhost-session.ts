import { QuireError } from "../../../../base/errors.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { ClientSession } from "../../../../server/listener/client-session.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { onVhost } from "../../model/amqp-permissions.ts";
import type { ChannelHost } from "../channel/channel.ts";
import type { Method, MethodKind } from "../codec/methods.ts";
import { AmqpException } from "../reply-codes.ts";
import { expectsLivePrefetch } from "../server-properties.ts";
import type { AmqpEdge } from "./amqp-edge.ts";
import { Channels } from "./channels.ts";
import { type Agreed, vhostRefused } from "./handshake.ts";
import { Holds } from "./holds.ts";
import { updateSecret } from "./log-in.ts";
import { UnconfirmedMemory } from "./unconfirmed-memory.ts";

export interface VhostSessionOptions extends Pick<ChannelHost, "output" | "memory" | "fail" | "progressed"> {
  readonly edge: AmqpEdge;
  readonly session: ClientSession;
  readonly agreed: Agreed;
}

const connectionClosed = new QuireError("CANCELLED", "the connection is closed");

export const forced = (why: string): AmqpException => new AmqpException("CONNECTION_FORCED", why);

/** The state of an open connection in its virtual host: channels, exclusive queues and the permission to connect. */
export class VhostSession {
  readonly channels: Channels;
  readonly holds: Holds;
  readonly #options: VhostSessionOptions;
  readonly #closed = new AbortController();
  readonly #exclusiveQueues: { end(): Promise<void> };

  /** @throws QuireError if the login has ended */
  constructor(options: VhostSessionOptions) {
    const { edge, session, agreed, output, memory, fail, progressed } = options;
    const { routing, logger, metrics, createParts, identity, isBrokerStopping } = edge;
    const { vhost, user, capabilities, clientProduct, clientId, frameMax, channelMax } = agreed;
    const closed = this.#closed.signal;
    const id = routing.random.uuid();
    this.#options = options;
    const call: ChannelHost["call"] = (kind, timeoutMs, signal) => this.#call(kind, timeoutMs, signal);
    const withdrawn = (why: QuireError): void => fail(vhostRefused(vhost, user, why), undefined);
    call("connection.open", Number.POSITIVE_INFINITY, closed).whenWithdrawn([onVhost("describe", vhost)], withdrawn);
    this.holds = new Holds({
      notify: (method) => (capabilities.has("connection.blocked") ? output.send(0, method) : undefined),
      released: () => {
        this.channels.resume();
        progressed();
      },
    });
    const unconfirmed = new UnconfirmedMemory((until) => this.holds.add(until, undefined));
    const hasLivePrefetch = expectsLivePrefetch(clientProduct, identity);
    const connection = {
      id,
      closed,
      user,
      address: session.address,
      listedId: () => session.connectionId,
      capabilities,
      hasLivePrefetch,
      isBrokerStopping,
      frameMax,
      lane: session.lane,
      unconfirmed,
      consumers: 0,
    };
    const turn = () => session.quotaOf(clientId).turn({ requestsPerSecond: 1 }, session.closed);
    const shared = { vhost, routing, logger, metrics, connection, output, memory, holds: this.holds };
    this.channels = new Channels({ ...shared, createParts, call, turn, fail, progressed }, channelMax);
    this.#exclusiveQueues = routing.amqp.temporary.openConnection(id, (why) => fail(forced(why.message), undefined));
    routing.amqp.temporary.channels.add(this.channels, { vhost, user }, () => ({
      id: session.connectionId,
      vhost,
      channels: this.channels.size,
      channelMax,
      frameMax,
      heartbeatSeconds: agreed.heartbeat,
      isBlocked: this.holds.isBlocked,
    }));
    if (routing.amqp.counters !== undefined) routing.amqp.counters.opened.connections += 1;
    // A broker that stops does not wait for ever for `end`.
    onAbort(session.closed, () => this.#abort());
  }

  get user(): string {
    return this.#options.agreed.user;
  }

  inspect(elapsedMs: number): void {
    const { edge, agreed } = this.#options;
    const { view, amqp } = edge.routing;
    this.holds.inspect(elapsedMs);
    // A snapshot reports no single deletion.
    if (view.ready && !amqp.topology.hasVhost(agreed.vhost)) this.vhostDeleted(agreed.vhost);
  }

  vhostDeleted(vhost: string): void {
    const { agreed, fail } = this.#options;
    if (vhost === agreed.vhost) fail(forced(`vhost '${vhost}' is deleted`), undefined);
  }

  async updateSecret({ newSecret }: Method<"connection.update-secret">): Promise<void> {
    const { session, agreed, output } = this.#options;
    await updateSecret(session.login, newSecret, agreed.clientId);
    output.send(0, { kind: "connection.update-secret-ok" });
  }

  /**
   * Resolves when all publishes and settlements have reached their queues, and the exclusive queues are deleted. Call
   * it once. Never rejects.
   */
  async end(): Promise<void> {
    await this.channels.finish();
    await this.#exclusiveQueues.end();
    this.#abort();
  }

  #abort(): void {
    this.#options.edge.routing.amqp.temporary.channels.delete(this.channels);
    this.channels.abort();
    this.#closed.abort(connectionClosed);
  }

  #call(kind: MethodKind, timeoutMs: number, signal: AbortSignal | undefined): SessionCall {
    const { session, agreed } = this.#options;
    return session.call(kind, { clientId: agreed.clientId, timeoutMs, signal: signal ?? session.closed });
  }
}
