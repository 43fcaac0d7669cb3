/** What the handlers of Kafka's APIs receive from the listener, and what they give to it. */

import type { NodeId, ReplicaSetId } from "../../../../base/ids.ts";
import type { Logger, Metrics } from "../../../../base/ports.ts";
import type { TopicSettings } from "../../../../core/cluster/view.ts";
import type { ProducerIds } from "../../../../server/routing/producer-ids.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { Statistics } from "../../../../server/statistics/statistics.ts";
import type { ApiCodec } from "../../protocol/api-codec.ts";
import type { KafkaRouting } from "../../service/kafka-routing.ts";

/** The settings of the broker that handlers use. */
export interface KafkaSettings {
  readonly recordBytesMax: number;
  readonly batchBytesMax: number;
  /** Whether a Metadata request may create a topic. */
  readonly autoCreateTopics: boolean;
  readonly defaultPartitions: number;
  readonly topicDefaults: TopicSettings;
  /** `topics.localRetentionMs`. */
  readonly localRetentionMs: number;
  /** Whether this broker has `tiering.store`. */
  readonly hasStore?: boolean;
  readonly dataFolder: string;
  readonly requiresLogins?: boolean;
  /** The settings that only DescribeConfigs reads. */
  readonly described: {
    readonly listen: string;
    readonly hasTls: boolean;
    readonly hasLogins: boolean;
    readonly retentionCheckMs: number;
    readonly groupExpireMs: number;
    readonly producerExpireMs: number;
    readonly initialRebalanceDelayMs: number;
    readonly sessionTimeoutMs: number;
  };
}

export interface KafkaAddress {
  /** An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
}

/** The parts of a broker that handlers use. */
export interface KafkaEdge {
  readonly routing: KafkaRouting;
  readonly settings: KafkaSettings;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly producerIds: ProducerIds;
  readonly statistics: Pick<Statistics, "cluster" | "partitions" | "history">;
  /** Aborted when the listener stops. */
  readonly stopped: AbortSignal;
  /** Returns the size of this broker's replica; undefined if it has none. */
  logBytesOf(replicaSetId: ReplicaSetId): number | undefined;
  /**
   * Returns the address at which Kafka's clients reach a broker; undefined if it has none, or is not connected.
   * Metadata lists exactly these brokers.
   */
  addressOf(nodeId: NodeId): KafkaAddress | undefined;
}

/**
 * One request. Its handler charges bytes and records, and the listener counts the request itself. If a quota is
 * exceeded, the listener sets `throttleTimeMs` in the response, and delays the next request of the connection.
 *
 * `signal` belongs to the connection and outlives the request, so a handler must remove its listeners and end its
 * watches. It is aborted when the client closes the connection or the listener stops. The signal of a Produce request
 * ignores the client, because `acks=0` does not wait before it closes. `remainingMs` counts down from 30 seconds; no
 * timer ends the request.
 */
export interface KafkaCall extends SessionCall {
  readonly version: number;
  /** The same object for all requests of a connection, as a key for what a handler keeps between them. */
  readonly connection: object;
  /**
   * Aborted when this request holds up a later one of its connection. A wait for new records should end then. Like
   * `signal`, it outlives the request.
   */
  readonly interrupt: AbortSignal;
  /** Empty if the client names none. */
  readonly clientId: string;
  /** Whether the client has named its software on this connection, as most do since Kafka 2.4. */
  readonly namesSoftware: boolean;
  /** Whether the request may contain a password. */
  readonly acceptsSecrets: boolean;
}

/**
 * Reports errors inside its response. An error that it throws closes the connection. The response `undefined` sends
 * nothing.
 */
export type Handler<Request, Response> = (
  request: Request,
  call: KafkaCall,
) => Promise<Response | undefined> | Response | undefined;

export interface ServedApi {
  readonly codec: ApiCodec<unknown, unknown>;
  readonly handle: Handler<unknown, unknown>;
}

export const serve = <Request, Response>(
  codec: ApiCodec<Request, Response>,
  handle: Handler<Request, NoInfer<Response>>,
): ServedApi => ({ codec, handle }) as ServedApi;
