/** The requests about moves, the states of brokers, AMQP, MQTT and the versions of groups and topics, which only the controller answers. Between brokers they travel as JSON. */

import type { NodeId } from "../../../base/ids.js";
import type { AttachRequest, AttachResult, StoreContents } from "../../../base/topics/stored-topics.js";
import type { BrokerState, RemovalOptions } from "../../../core/cluster/broker-info.js";
import type { MetadataQuorum } from "../../../core/cluster/controller/quorum-admin.js";
import type { GroupVersion } from "../../../core/cluster/group-info.js";
import type { MoveRequest } from "../../../core/cluster/move-info.js";
import type { TopicChange, TopicPartition } from "../../../core/cluster/view.js";
import type { AmqpCommand, AmqpOutcome } from "../../../protocols/amqp/state/amqp-info.js";
import type { MappingTable } from "../../../protocols/mqtt/model/mapping.js";
import type { MqttCommand } from "../../../protocols/mqtt/state/mappings/mqtt-info.js";
import type { TopicDescription } from "../topics.js";
import type { BrokerProgress } from "./broker-progress.js";
import type { MovePage, MoveSelection } from "./moves.js";
import type { IssuedIds } from "./shows-ids.js";

export type ControllerRequest =
  | ({ readonly kind: "set-broker-state"; readonly nodeId: NodeId; readonly state: BrokerState } & RemovalOptions)
  | ({ readonly kind: "check-removal"; readonly nodeId: NodeId } & RemovalOptions)
  | { readonly kind: "broker-progress"; readonly nodeId: NodeId }
  | { readonly kind: "start-moves"; readonly moves: readonly MoveRequest[]; readonly pin: boolean }
  | ({ readonly kind: "list-moves"; readonly after: TopicPartition | undefined; readonly count: number } & MoveSelection)
  | ({ readonly kind: "cancel-moves" } & MoveSelection)
  | { readonly kind: "throttle-moves"; readonly bytesPerSecond: number }
  | { readonly kind: "group-version"; readonly name: string }
  /** These ten exist from feature level 9 on. */
  | { readonly kind: "edit-topic"; readonly name: string; readonly change: Pick<TopicChange, "ifVersion" | "writeQuorum" | "settings"> }
  | { readonly kind: "describe-store"; readonly afterTopicId: string }
  | { readonly kind: "take-over-store" }
  | ({ readonly kind: "attach-topic" } & AttachRequest)
  | { readonly kind: "change-amqp"; readonly command: AmqpCommand }
  | { readonly kind: "amqp-version"; readonly holder?: NodeId }
  | { readonly kind: "change-mqtt"; readonly command: MqttCommand }
  | { readonly kind: "metadata-index" }
  | { readonly kind: "describe-quorum" }
  | ({ readonly kind: "issued-ids" } & IssuedIds)
  /** From feature level 10 on. */
  | { readonly kind: "amqp-leases"; readonly holders: readonly NodeId[] }
  /** With `confirmed`, a controller that has been replaced does not answer. Earlier releases ignore it. */
  | { readonly kind: "topic-version"; readonly name: string; readonly confirmed?: true };

/** Identifies a state of a topic and of its queue groups. */
export interface TopicVersion {
  readonly topicId: string;
  readonly version: number;
  readonly queuesVersion: number;
}

export interface Answers {
  readonly "set-broker-state": null;
  readonly "check-removal": null;
  readonly "broker-progress": BrokerProgress;
  readonly "start-moves": null;
  readonly "list-moves": MovePage;
  readonly "cancel-moves": { readonly cancelled: number; readonly continuing: number };
  readonly "throttle-moves": null;
  readonly "group-version": GroupVersion;
  readonly "issued-ids": boolean;
  readonly "change-amqp": AmqpOutcome;
  readonly "amqp-version": number;
  readonly "amqp-leases": number;
  readonly "change-mqtt": MappingTable;
  readonly "metadata-index": number;
  readonly "describe-quorum": MetadataQuorum;
  readonly "describe-store": StoreContents;
  readonly "take-over-store": number;
  readonly "edit-topic": TopicDescription;
  readonly "attach-topic": AttachResult;
  /** Null if the topic does not exist. */
  readonly "topic-version": TopicVersion | null;
}

const READS: readonly ControllerRequest["kind"][] = [
  "check-removal",
  "broker-progress",
  "list-moves",
  "group-version",
  "issued-ids",
  "topic-version",
  "amqp-version",
  "amqp-leases",
  "metadata-index",
  "describe-quorum",
  "describe-store",
];

export const isRead = ({ kind }: ControllerRequest): boolean => READS.includes(kind);
