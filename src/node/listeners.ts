/** Starts and stops the listeners of the protocols. */
import type { PublicServer } from "../api/server.ts";
import { assert } from "../base/assert.ts";
import type { LocalView } from "../core/cluster/local-view.ts";
import { listenersOf, sharedListenersOf } from "../server/config/listeners.ts";
import type { ClientGuards } from "../server/listener/client-guards.ts";
import { ClientSession } from "../server/listener/client-session.ts";
import type { Listener, OpenSession } from "../server/listener/listener.ts";
import { SocketServer } from "../server/listener/socket-server.ts";
import type { Routing } from "../server/routing/routing.ts";
import type { BrokerContext } from "./broker-context.ts";
import type { RunningProtocols } from "./running-protocols.ts";
import { sendClientsAway } from "./send-clients-away.ts";

interface BrokerParts {
  readonly view: LocalView;
  readonly routing: Routing;
  readonly protocols: RunningProtocols;
  readonly guards: ClientGuards;
  readonly clientServer: Pick<PublicServer, "connections">;
}

/** The listeners of one broker that are on. */
export class Listeners {
  readonly #started: Listener[] = [];
  #stopSendingAway: (() => void) | undefined;

  /**
   * After a failure, `stop` stops the listeners that have started.
   *
   * @throws QuireError INVALID_SETTING if an address is not available
   */
  async start(context: BrokerContext, { view, routing, protocols, guards, clientServer }: BrokerParts): Promise<void> {
    const { ports, transport, logger, metrics } = context;
    const { clock } = routing;
    const openSession: OpenSession = (options) => new ClientSession(guards, clock, options);
    const { clientTls: tls, protocolGate, proxyGate } = transport;
    const sockets = new SocketServer({
      listenSockets: ports.listenSockets,
      tls,
      protocolGate,
      proxyGate,
      view,
      openSession,
      clock,
      lane: routing.scheduler.background("connections"),
      stuckClients: routing.stuckClients,
      logger,
      metrics,
    });
    const rows = listenersOf(context.config);
    const byProtocol = new Map<string, Listener>();
    metrics.gauge("quire_connections", (report) => {
      report(clientServer.connections, { protocol: "grpc" });
      const counts = new Map<string, number>();
      for (const [name, { connections = 0 }] of new Map([...byProtocol, ...sockets.listeners])) {
        const protocol = rows.find((row) => row.name === name)?.repeats ?? name;
        counts.set(protocol, (counts.get(protocol) ?? 0) + connections);
      }
      for (const [protocol, count] of counts) report(count, { protocol });
    });
    const shared = { routing, logger, metrics, sockets, guards, grpcServerOf: transport.listenerServer };
    for (const addresses of context.listeners) {
      const { name } = addresses;
      const row = rows.find((each) => each.name === name);
      assert(row !== undefined, "a listener has a row in the table");
      const isShared = sharedListenersOf(context.config).some((each) => each.name === name);
      const receiveSockets = isShared ? ports.receiveSockets : undefined;
      const listener = await protocols.named(row.protocol).listen({
        ...shared,
        port: { ...row, ...addresses, setting: row.settingNames.listen, receiveSockets },
        logger: logger.child({ part: name }),
      });
      context.heldPorts.release(addresses.listen);
      await this.#start(listener);
      byProtocol.set(name, listener);
    }
    for (const protocol of protocols.all) {
      const listener = await protocol.listenForManagement?.({ ...shared, ports: context.listeners });
      if (listener !== undefined) await this.#start(listener);
    }
    const disk = context.disk.monitor;
    const failsFast = context.config.clients.failFast;
    if (byProtocol.size > 0) this.#stopSendingAway = sendClientsAway({ view, disk, sockets, failsFast, clock, logger });
  }

  async stop(graceMs: number): Promise<void> {
    this.#stopSendingAway?.();
    await Promise.all(this.#started.map((listener) => listener.stop(graceMs)));
  }

  async #start(listener: Listener): Promise<void> {
    await listener.start();
    this.#started.push(listener);
  }
}
