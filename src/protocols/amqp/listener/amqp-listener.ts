import { metricsOf } from "../../../base/metrics/metrics-of.ts";
import type { Listener, ListenerParts, SocketListener } from "../../../server/listener/listener.ts";
import { amqpMetrics } from "../model/amqp-metrics.ts";
import type { AmqpRouting } from "../service/amqp-routing.ts";
import type { AmqpView } from "../state/amqp-info.ts";
import { amqpOf } from "../state/local-amqp.ts";
import { createParts } from "./channel/create-parts.ts";
import type { AmqpEdge } from "./connection/amqp-edge.ts";
import { Connection } from "./connection/connection.ts";
import { InputBudget } from "./connection/input-memory.ts";
import { type ServerIdentity, serverPropertiesOf } from "./server-properties.ts";

const LOGIN_MESSAGES = {
  credentialsRequired: "this broker requires a login; give the client a user and a password, or a certificate",
  encryptionRequired:
    "the client would send its password without TLS; use amqps://, or set auth.allowPlaintext if the network encrypts",
};

export interface AmqpListenerOptions extends ListenerParts, Partial<Pick<AmqpEdge, "createParts">> {
  readonly routing: AmqpRouting;
  readonly settings: ServerIdentity;
}

/** The server for AMQP clients. */
export class AmqpListener implements Listener {
  readonly #listener: SocketListener;
  readonly #connections = new Set<Connection>();
  readonly #stored: AmqpView;
  #unwatch: (() => void) | undefined;
  #isStopping = false;

  constructor(options: AmqpListenerOptions) {
    const { port, sockets, routing, logger, metrics, settings: identity } = options;
    const connections = this.#connections;
    this.#stored = amqpOf(routing.view);
    const own = {
      serverProperties: serverPropertiesOf(identity, routing.view.clusterId),
      budget: new InputBudget(sockets.budget),
      createParts: options.createParts ?? createParts,
    };
    const edge: AmqpEdge = { routing, logger, metrics, identity, isBrokerStopping: () => this.#isStopping, ...own };
    this.#listener = sockets.serve(port, {
      messages: LOGIN_MESSAGES,
      accept(accepted) {
        const ended = (): void => {
          connections.delete(connection);
          accepted.ended();
        };
        const connection: Connection = new Connection(edge, { ...accepted, ended });
        connections.add(connection);
        return connection;
      },
    });
    metricsOf(metrics, amqpMetrics).gauge("quire_amqp_channels", (report) =>
      report(
        this.#sum(({ channels }) => channels),
        {},
      ),
    );
    metricsOf(metrics, amqpMetrics).gauge("quire_amqp_blocked_connections", (report) =>
      report(
        this.#sum(({ isBlocked }) => Number(isBlocked)),
        {},
      ),
    );
  }

  start(): Promise<void> {
    this.#unwatch = this.#stored.watch((changes) => {
      for (const change of changes)
        if (change.kind === "vhost" && !this.#stored.hasVhost(change.vhost)) this.#vhostDeleted(change.vhost);
    });
    return this.#listener.start();
  }

  stop(graceMs: number): Promise<void> {
    this.#isStopping = true;
    this.#unwatch?.();
    return this.#listener.stop(graceMs);
  }

  /**
   * The name may belong to a new virtual host before the next periodic check. The microtask keeps the closing out of
   * the metadata's update.
   */
  #vhostDeleted(vhost: string): void {
    queueMicrotask(() => {
      for (const connection of this.#connections) connection.vhostDeleted(vhost);
    });
  }

  #sum(countOf: (connection: Connection) => number): number {
    let sum = 0;
    for (const connection of this.#connections) sum += countOf(connection);
    return sum;
  }
}
