/**
 * The ports for messages between brokers that are forming a cluster. Founding records are sent as encoded bytes
 * (`cluster-membership.ts`).
 */
import type { BrokerInfo, BrokerRegistration } from "../view.ts";

/**
 * - `empty`: the disk is new, and the broker may found a cluster.
 * - `joining`: the disk is new, and the broker is becoming a member of a cluster or was started to join one. It cannot
 *   found a cluster.
 * - `formed`: the broker belongs to a cluster.
 */
export type FormationState = "empty" | "joining" | "formed";

/** A broker's answer to a probe. It shows whether the broker belongs to a cluster, and to which one. */
export interface ProbeAnswer {
  readonly broker: BrokerInfo;
  /** The newest feature level that the broker supports. */
  readonly featureLevel: number;
  readonly state: FormationState;
  /** The broker's own peer list in canonical form (`1@host:port,2@host:port`); empty if it has none. */
  readonly founders: string;
  /** Present if the state is `formed`. */
  readonly clusterId?: string;
  /** The encoded founding record; present if the state is `formed`. */
  readonly foundingRecord?: Buffer;
}

/** Sends requests to other brokers, which need not belong to a cluster. Every failure rejects the returned promise. */
export interface FormationPeers {
  /**
   * `nodeId` is the broker that must answer, if it is known. With TLS, the certificate of the other broker must name
   * it.
   */
  probe(peerAddress: string, nodeId?: number): Promise<ProbeAnswer>;
  /** Sends the encoded founding record. Resolves when the other broker has it on disk. */
  found(peerAddress: string, foundingRecord: Buffer, nodeId?: number): Promise<void>;
  /**
   * Calls `ClusterAdmin.registerBroker` through the broker at `peerAddress`, which forwards the request to the
   * controller.
   */
  register(peerAddress: string, broker: BrokerInfo): Promise<BrokerRegistration>;
}

/** Answers the requests that other brokers send through `FormationPeers`. */
export interface FormationHandler {
  onProbe(): ProbeAnswer;
  /**
   * Accepts a founding record, and resolves when the record is on disk.
   * @throws QuireError CLUSTER_MISMATCH if the record does not name this broker with its present disk, or if this
   *   broker has accepted another record or is joining a cluster; INVALID_FIELD if the record cannot be decoded
   */
  onFound(foundingRecord: Buffer): Promise<void>;
}
