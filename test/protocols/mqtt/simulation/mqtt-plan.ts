import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Plan, TopicPlan } from "../../../simulation/run/plan.ts";
import { ALL_NAMES, type DevicePlan } from "./device.ts";

export interface MqttPlan {
  /** Those with a will publish. */
  readonly devices: readonly DevicePlan[];
  /** The mean time between two bursts of a publisher. */
  readonly pauseMs: number;
  /** The mean time for which a device uses a connection. */
  readonly connectionMs: number;
  /** The mean time between two moves of a coordinator or a source. */
  readonly transferMs: number;
  readonly coordinators: number | "usual";
}

/** Has the second name of each device. The first one is in the default topic. */
export const MAPPED = { filter: "data/+/1", topic: "readings", partitions: 2 } as const;

/** Coordinators and sources have three replicas. */
const DAMAGED_DISKS_MAX = 1;

/**
 * Replaces the clients of a plan with devices. One plain producer stays, with less load, so that an ordinary topic
 * shares the disks.
 */
export function withMqtt(plan: Plan, random: RandomStream): Plan & { readonly mqtt: MqttPlan } {
  const device = (clientId: string, traits: Partial<DevicePlan>): DevicePlan => ({
    clientId,
    version: random.oneIn(3) ? 4 : 5,
    window: random.pick([1, 3, 20]) ?? 1,
    answerMs: random.pick([0, 2, 20]) ?? 0,
    patienceMs: random.pick([2_500, 6_000, 15_000]) ?? 2_500,
    ...traits,
  });
  const all = (qos: 1 | 2) => ({ subscribes: { filter: ALL_NAMES, qos } });
  const shared = { subscribes: { filter: `$share/group/${ALL_NAMES}`, qos: random.oneIn(3) ? 1 : 2 } } as const;
  const devices = [
    device("sensor", { willDelaySeconds: random.below(3) }),
    device("gateway", { willDelaySeconds: 0, ...all(random.oneIn(2) ? 1 : 2) }),
    device("archive", { ...all(2), version: 5, overlaps: true }),
    device("display", { isClean: true, ...all(2) }),
    device("worker1", shared),
    device("worker2", shared),
  ];
  const mqtt: MqttPlan = {
    devices,
    transferMs: random.between(300, 3_000),
    coordinators: random.oneIn(12) ? "usual" : 1 + random.below(4),
    pauseMs: random.between(300, 900),
    connectionMs: random.pick([1_500, 4_000, 12_000]) ?? 1_500,
  };
  const plain = plan.topics[0] as TopicPlan;
  const producers = plan.producers
    .slice(0, 1)
    .map((producer) => ({ ...producer, topic: plain.name, pauseMs: 1_000, recordsPerCall: 1, bytesMax: 100 }));
  const damagedDisksMax =
    plan.mode === "within" ? Math.min(plan.damagedDisksMax, DAMAGED_DISKS_MAX) : plan.damagedDisksMax;
  return { ...plan, topics: [plain], producers, readers: [], groups: [], damagedDisksMax, mqtt };
}
