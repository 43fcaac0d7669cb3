/** Looks into the queue groups and half messages of the running brokers. */

import { findState } from "../../../../src/core/broker/partition/partition-state.ts";
import { QueueState } from "../../../../src/core/broker/queues/state/queue-state.ts";
import { HalfState } from "../../../../src/protocols/rocketmq/state/half-state.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import type { StateOf } from "../../../simulation/run/state-comparer.ts";
import { type RocketmqPlan, TOPIC } from "./rocketmq-plan.ts";

export const stateOf: StateOf = (replica) => {
  const states = [findState(replica, QueueState), findState(replica, HalfState)].flatMap((state) =>
    state?.isEmpty === false ? state : [],
  );
  return states.length === 0
    ? undefined
    : { isEmpty: false, encode: () => Buffer.concat(states.map((state) => state.encode())) };
};

/** Returns what the leaders of the topic have not finished. */
export function leftovers(brokers: readonly SimBroker[], plan: RocketmqPlan): string[] {
  const view = brokers.find(({ routing }) => routing?.view.topic(TOPIC))?.routing?.view;
  return Array.from({ length: view?.topic(TOPIC)?.partitions ?? 1 }).flatMap((_, partition) => {
    const replicaSetId = view?.partition({ topic: TOPIC, partition })?.replicaSetId;
    if (replicaSetId === undefined) return "no broker knows the topic";
    const leader = brokers.map(({ replicas }) => replicas?.get(replicaSetId)).find((replica) => replica?.serving);
    const groups = [...((leader && findState(leader, QueueState))?.groups ?? [])];
    if (leader === undefined || groups.length < plan.groups.length)
      return `partition ${partition} lacks its leader or a group`;
    const halves = [...(findState(leader, HalfState)?.messages.values() ?? [])].map(
      ({ messageId }) => `${messageId} is undecided`,
    );
    const jobs = groups.flatMap(([id, group]) => {
      const offset = group.nextUnfinished(0);
      return offset >= leader.highWatermark && group.isUnworked
        ? []
        : `group ${id} is at ${partition}/${offset} with ${group.leases.size} leases`;
    });
    return [...halves, ...jobs];
  });
}
