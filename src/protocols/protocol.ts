/** The interface between a broker and its protocols. README.md says how to add one. */

import type { KafkaGroupAdmin } from "../api/kafka-group-admin.ts";
import type { MethodRow } from "../api/method-row.ts";
import type { Permission } from "../base/access/access.ts";
import type { Logger, Metrics } from "../base/ports.ts";
import type { RecordCodec } from "../core/broker/formats/record-codec.ts";
import type { LeaderServices } from "../core/broker/leader-services.ts";
import type { ServedQueueCluster } from "../core/broker/queues/queues-port.ts";
import type { TopicSettings } from "../core/cluster/view.ts";
import type { ReplicaManager } from "../core/replica/replica-ports.ts";
import type { Config } from "../server/config/settings.ts";
import type { GrpcPortParts, Listener, ListenerParts, ManagementParts } from "../server/listener/listener.ts";
import type { JoinExchange } from "../server/routing/crossing.ts";
import type { Routing } from "../server/routing/routing.ts";
import type { BrokerReporter } from "../server/statistics/broker-reporter.ts";
import type { ProtocolNames } from "../server/statistics/display-names.ts";
import type { FindProblems } from "../server/statistics/problems/findings.ts";
import type { Statistics } from "../server/statistics/statistics.ts";

export interface Protocol {
  /** The name of its folder, its settings and its listener. */
  readonly name: string;
  /**
   * Every broker calls it, also if the listener is off, because any broker may lead the protocol's partitions or be the
   * controller. No replica is open yet.
   */
  start(host: Host): RunningProtocol;
}

/** What a broker offers to a protocol. */
export interface Host {
  readonly config: Config;
  readonly topicDefaults: TopicSettings;
  /** The release of Quire. */
  readonly release: string;
  readonly routing: Routing;
  readonly replicas: Pick<ReplicaManager, "get" | "parked">;
  readonly records: RecordCodec;
  /** For the parts that the protocol adds to `routing.dataPlane.parts`. */
  readonly leaderServices: LeaderServices;
  readonly statistics: { readonly own: Pick<BrokerReporter, "latest">; readonly cluster: Statistics };
  readonly logger: Logger;
  readonly metrics: Metrics;
}

/** A protocol on one broker. */
export interface RunningProtocol {
  /** The host's routing with the protocol's own parts. Only the simulation reads it. */
  readonly routing?: Routing;
  /** Its RPCs. */
  readonly methods?: readonly MethodRow[];
  /**
   * Called for each of the protocol's listeners that is on; `port.name` tells which. Load the listener with `import()`,
   * so that other brokers do not pay for it.
   */
  listen(parts: ListenerParts & GrpcPortParts): Promise<Listener>;
  /** Returns the listener of a second port, which is not advertised to clients, or undefined if that port is off. */
  listenForManagement?(parts: ManagementParts): Promise<Listener | undefined>;
  /**
   * Starts work that runs while the broker serves clients. It is stopped before the broker hands over its leaderships.
   */
  startJob?(): { stop(): void };
  /**
   * Returns the protocol's fields of this broker's report. Other brokers get only those that `ReportStatisticsResponse`
   * in peer.proto declares.
   */
  report?(): object | Promise<object>;
  /** Derives problems from the reports of all brokers. */
  readonly problems?: FindProblems;
  /** Supplies the names under which people see its topics and queue groups. */
  readonly names?: ProtocolNames;
  /** Returns the permissions that the deletion of a topic needs, because the protocol keeps its state there. */
  toDeleteTopic?(topic: string): readonly Permission[];
  /** For the protocol whose queues are served by queue groups. */
  readonly servedQueues?: ServedQueueCluster;
  /** For Kafka, because GroupService has fields for its groups. */
  readonly kafkaGroups?: KafkaGroupAdmin;
  /** For the protocol that has exchanges. */
  readonly joinExchange?: JoinExchange;
  /** Called when all protocols have started, with what the others offer. */
  meet?(others: { readonly joinExchange: JoinExchange | undefined }): void;
  /** Called after the listeners have stopped, while other brokers can still be reached. */
  stop?(): void;
}
