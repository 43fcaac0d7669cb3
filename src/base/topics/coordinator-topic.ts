import { spread } from "../algorithms/spread.ts";

/**
 * The internal topic whose partitions coordinate transactions. It has no records. Its name is not valid for other
 * topics, so no client can write, read or delete it. Coordinators are partitions so that placement, repair and
 * balancing need no special case.
 */
export const COORDINATOR_TOPIC = "$transactions";

/** Never changes, because it assigns producers to partitions. */
export const COORDINATOR_PARTITIONS = 6;

/** Returns the partition that coordinates the transactions of a producer. */
export const coordinatorOf = (producerId: number): { readonly topic: string; readonly partition: number } => ({
  topic: COORDINATOR_TOPIC,
  partition: producerId % COORDINATOR_PARTITIONS,
});

/** The internal topic whose partitions coordinate Kafka's groups. It has no records either. */
export const KAFKA_GROUPS_TOPIC = "$groups";

/** Never changes, because it assigns groups to partitions. */
export const KAFKA_GROUPS_PARTITIONS = 12;

/** The internal topic whose partitions coordinate the sessions of MQTT clients. It has no records either. */
export const MQTT_TOPIC = "$mqtt";

/**
 * Never changes, because it assigns sessions to partitions. More would multiply the commits of a broadcast, and fewer
 * would lengthen the pause for a snapshot.
 */
export const MQTT_PARTITIONS = 24;

/**
 * The internal topics are created at their first use. They are hidden from users, but placed, balanced and repaired
 * like all others.
 */
export const INTERNAL_TOPICS: readonly string[] = [COORDINATOR_TOPIC, KAFKA_GROUPS_TOPIC, MQTT_TOPIC];

/** The number of replicas that an internal topic gets when the cluster has grown to this number of machines. */
export const COORDINATOR_REPLICAS = 3;

export const isInternalTopic = (name: string): boolean =>
  name === COORDINATOR_TOPIC || name === KAFKA_GROUPS_TOPIC || name === MQTT_TOPIC;

/**
 * Returns the share of an internal topic's segment size that one replica uses, between a half and all of it.
 * Coordinators fill at the same pace, and take a snapshot at the end of a segment. With equal sizes, all of them would
 * do so in the same second, on all brokers.
 */
export const staggeredShare = (replicaSetId: number, nodeId: number): number =>
  1 - spread(replicaSetId + nodeId * MQTT_PARTITIONS) / 2;
