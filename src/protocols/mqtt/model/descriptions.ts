/** What operators see of MQTT. These are the types of the client, and mqtt.proto has the same fields. */

/** By client id or filter, or with the largest number first. */
export const MQTT_ORDERS = ["name", "backlog", "lost"] as const;
export type MqttOrder = (typeof MQTT_ORDERS)[number];

export const MQTT_STATES = ["online", "offline"] as const;

/** Selects sessions. Absent and empty values select all. */
export interface MqttSelection {
  /** A part of the client id or the user. */
  readonly contains?: string | undefined;
  readonly user?: string | undefined;
  readonly state?: (typeof MQTT_STATES)[number] | undefined;
  /** The broker that has the connection. */
  readonly nodeId?: number | undefined;
}

/** The parts of the cluster that did not answer. */
export interface MqttGaps {
  /** Their sessions and shared groups are missing. */
  readonly unavailableCoordinators: readonly number[];
  /** Their sessions that end with the connection are missing. */
  readonly unreportedBrokers?: readonly number[];
}

export interface MqttCounts {
  /** Waiting messages. A persistent session counts a message once for each matching subscription. */
  readonly backlog: number;
  /** Deliveries that wait for an acknowledgement. */
  readonly inflight: number;
  /** Messages that retention or a limit has removed. */
  readonly lost: number;
}

export interface MqttTotals extends Omit<MqttCounts, "lost"> {
  readonly online: number;
  readonly offline: number;
  readonly subscriptions: number;
  readonly sharedGroups: number;
  /** Wills and messages with QoS 2 that are not in their topics yet. */
  readonly outbox: number;
}

export interface MqttSummary extends MqttTotals, MqttGaps {
  /** Absent if a partition with retained messages did not answer. */
  readonly retained?: number | undefined;
  readonly retainedBytes?: number | undefined;
  /** Since the start of each broker that answered. */
  readonly dropped: readonly { readonly reason: string; readonly count: number }[];
}

/** A session. The messages of its shared subscriptions count in their groups. */
export interface MqttClient extends MqttCounts {
  readonly clientId: string;
  /** Empty without a login. */
  readonly user: string;
  /** The broker that has the connection. Absent while the client is offline. */
  readonly nodeId?: number | undefined;
  /** When the last connection began or ended. */
  readonly sinceMs: number;
  /** How long the session outlives its connection. */
  readonly expiryMs: number;
  readonly subscriptions: number;
}

export interface MqttSubscription {
  readonly filter: string;
  readonly qos: number;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  /** The Subscription Identifier, or 0. */
  readonly identifier: number;
  /** Absent for a shared subscription, and in a session that ends with its connection. */
  readonly backlog?: number | undefined;
}

export interface MqttClientDetail extends MqttClient {
  readonly filters: readonly MqttSubscription[];
  readonly will?: MqttMessage | undefined;
  readonly willDelayMs: number;
  /**
   * The messages in the memory of the client's broker. Absent if the client is offline, or its broker did not answer.
   * The subscriptions and counts of a session that ends with its connection are unknown then.
   */
  readonly queued?: number | undefined;
  /** The messages that this broker has dropped for the present connection. Absent like `queued`. */
  readonly connectionLost?: number | undefined;
}

export interface MqttSharedGroup extends MqttCounts {
  /** `$share/GROUP/FILTER` */
  readonly filter: string;
  readonly members: number;
  readonly online: number;
}

export interface MqttSharedGroupDetail extends MqttSharedGroup {
  /** At most 1,000 members, those with the most deliveries in flight first. */
  readonly clients: readonly Pick<MqttClient, "clientId" | "nodeId" | "inflight">[];
}

/** A retained message or a will. */
export interface MqttMessage {
  readonly name: string;
  readonly qos: number;
  readonly retain: boolean;
  /** The publisher. Empty for the record of another protocol. */
  readonly clientId: string;
  readonly timestampMs: number;
  /** The size of the whole payload. */
  readonly payloadBytes: number;
  readonly expirySeconds?: number | undefined;
  /** Absent, like the following properties, unless the caller may read the MQTT topic. */
  readonly payload?: Buffer | undefined;
  readonly contentType?: string | undefined;
  readonly responseName?: string | undefined;
  readonly correlationData?: Buffer | undefined;
  readonly userProperties: readonly { readonly name: string; readonly value: string }[];
}
