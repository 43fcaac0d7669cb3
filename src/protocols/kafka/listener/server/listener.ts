import { setMaxListeners } from "node:events";
import { splitAddress } from "../../../../base/address.js";
import { sumOf } from "../../../../base/algorithms/sum-of.js";
import type { NodeId } from "../../../../base/ids.js";
import { metricsOf } from "../../../../base/metrics/metrics-of.js";
import { ConnectionRefusal } from "../../../../server/listener/connection-refusal.js";
import type { Listener, ListenerParts, SocketListener } from "../../../../server/listener/listener.js";
import { stopping } from "../../../../server/listener/socket-server.js";
import { ProducerIds } from "../../../../server/routing/producer-ids.js";
import { kafkaMetrics } from "../../model/kafka-metrics.js";
import { MalformedMessageError } from "../../protocol/malformed-message-error.js";
import { adminApis } from "../admin/admin-apis.js";
import { operatorApis } from "../admin/operator-apis.js";
import { consumerGroupApis } from "../consumer-groups/consumer-group-apis.js";
import { dataApis } from "../data/data-apis.js";
import { groupApis } from "../groups/group-apis.js";
import { shareGroupApis } from "../share-groups/share-group-apis.js";
import { transactionApis } from "../transactions/transaction-apis.js";
import type { KafkaAddress, KafkaEdge, ServedApi } from "./api.js";
import { ApiTable } from "./api-table.js";
import { Connection } from "./connection.js";
import { metadataApis } from "./metadata-apis.js";
import { Session } from "./session.js";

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
