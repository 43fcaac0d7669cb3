import { setMaxListeners } from "node:events";
import { splitAddress } from "../../../../base/address.ts";
import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import type { NodeId } from "../../../../base/ids.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.ts";
import type { Listener, ListenerParts, SocketListener } from "../../../../server/listener/listener.ts";
import { stopping } from "../../../../server/listener/socket-server.ts";
import { ProducerIds } from "../../../../server/routing/producer-ids.ts";
import { kafkaMetrics } from "../../model/kafka-metrics.ts";
import { MalformedMessageError } from "../../protocol/malformed-message-error.ts";
import { adminApis } from "../admin/admin-apis.ts";
import { operatorApis } from "../admin/operator-apis.ts";
import { consumerGroupApis } from "../consumer-groups/consumer-group-apis.ts";
import { dataApis } from "../data/data-apis.ts";
import { groupApis } from "../groups/group-apis.ts";
import { shareGroupApis } from "../share-groups/share-group-apis.ts";
import { transactionApis } from "../transactions/transaction-apis.ts";
import type { KafkaAddress, KafkaEdge, ServedApi } from "./api.ts";
import { ApiTable } from "./api-table.ts";
import { Connection } from "./connection.ts";
import { metadataApis } from "./metadata-apis.ts";
import { Session } from "./session.ts";

const LOGIN_MESSAGES = {
  credentialsRequired: "this broker requires a login; set the client to SASL, or give it a certificate",
  encryptionRequired:
    "the client uses SASL without TLS; use SASL_SSL, or set auth.allowPlaintext if the network encrypts",
};

export interface KafkaListenerOptions
  extends Omit<ListenerParts, "routing">,
    Pick<KafkaEdge, "routing" | "settings" | "statistics" | "logBytesOf"> {
  /** Default: `servedApis`. */
  readonly apis?: typeof servedApis;
  /** The Kafka listeners of this broker, to which this one adds itself. They share their gauges. */
  readonly siblings?: KafkaListener[];
}

/** The server for Kafka clients. */
export class KafkaListener implements Listener {
  readonly #options: KafkaListenerOptions;
  readonly #listener: SocketListener;
  readonly #stopped = new AbortController();

  constructor(options: KafkaListenerOptions) {
    const { port, sockets, routing, logger, metrics, settings, statistics, logBytesOf, apis = servedApis } = options;
    const { budget } = sockets;
    const stopped = this.#stopped.signal;
    setMaxListeners(0, stopped);
    this.#options = options;
    const addressOf = (nodeId: NodeId): KafkaAddress | undefined => this.#addressOf(nodeId);
    const edge = {
      routing,
      logger,
      metrics,
      settings,
      statistics,
      logBytesOf,
      producerIds: new ProducerIds(routing),
      stopped,
      addressOf,
    };
    const table = new ApiTable(apis(edge), metrics, routing.view);
    this.#listener = sockets.serve(port, {
      messages: LOGIN_MESSAGES,
      accept: ({ socket, session, failed, ended }) =>
        new Connection({
          socket,
          budget,
          clock: routing.clock,
          handler: new Session(table, session, stopped),
          failed: (error) => failed(refusalOf(error)),
          ended,
        }),
      closed: (reason) =>
        metricsOf(metrics, kafkaMetrics).counter("quire_kafka_connections_closed_total", { reason }).add(),
    });
    const { siblings = [] } = options;
    if (siblings.push(this) > 1) return;
    metricsOf(metrics, kafkaMetrics).gauge("quire_kafka_connections", (report) =>
      report(
        sumOf(siblings, (each) => each.#listener.connections),
        {},
      ),
    );
    metricsOf(metrics, kafkaMetrics).gauge("quire_kafka_request_bytes", (report) => report(budget.bytes, {}));
  }

  start(): Promise<void> {
    return this.#listener.start();
  }

  async stop(graceMs: number): Promise<void> {
    await this.#listener.stop(graceMs);
    this.#stopped.abort(stopping());
  }

  /**
   * Returns the address under which clients learn of a broker. A broker without a controller may be the one that is cut
   * off. It names all brokers, so that its clients can leave.
   */
  #addressOf(nodeId: NodeId): KafkaAddress | undefined {
    const { port, routing } = this.#options;
    const { view } = routing;
    const address = nodeId === view.self ? port.advertise : view.broker(nodeId)?.listeners?.[port.name];
    return address !== undefined && (view.isAlive(nodeId) || view.controller === undefined || view.isStranded)
      ? splitAddress(address)
      : undefined;
  }
}

const refusalOf = (error: unknown): unknown =>
  error instanceof MalformedMessageError ? new ConnectionRefusal("malformed", error.message) : error;

/** The listener itself answers ApiVersions and the requests of SASL. */
const servedApis = (edge: KafkaEdge): ServedApi[] => [
  // One line for each area.
  ...adminApis(edge),
  ...operatorApis(edge),
  ...consumerGroupApis(edge),
  ...dataApis(edge),
  ...groupApis(edge),
  ...metadataApis(edge),
  ...shareGroupApis(edge),
  ...transactionApis(edge),
];
