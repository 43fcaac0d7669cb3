/**
 * The internal topic whose partitions coordinate transactions. It has no records. Its name is not valid for other topics, so no client can write, read or
 * delete it.
 */
export const COORDINATOR_TOPIC = "$transactions";

/** Never changes, because it assigns producers to partitions. */
export const COORDINATOR_PARTITIONS = 6;

/** Returns the partition that coordinates the transactions of a producer. */
export const coordinatorOf = (producerId: number): { readonly topic: string; readonly partition: number } => ({
  topic: COORDINATOR_TOPIC,
  partition: producerId % COORDINATOR_PARTITIONS,
});
