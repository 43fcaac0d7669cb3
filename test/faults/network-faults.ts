import { setTimeout as sleep } from "node:timers/promises";
import type { Fault, FaultContext } from "./fault.ts";
import { CLIENTS } from "./namespace-network.ts";

const LASTS_MS = 4_000;
const SERVED_MS = 4_000;
const BACK_MS = 5_000;
const OUTAGE_MS = 20_000;

/** Faults of the network: unplugged cables, and packets that are lost in one or both directions. */
export const networkFaults: readonly Fault[] = [
  {
    name: "isolated from all others",
    lastsMs: LASTS_MS,
    servedMs: SERVED_MS,
    backMs: BACK_MS,
    async start({ cluster, victim }) {
      await cluster.network.unplug(victim);
      return () => cluster.network.heal();
    },
  },
  {
    name: "isolated from brokers, not from clients",
    lastsMs: LASTS_MS,
    servedMs: SERVED_MS,
    backMs: BACK_MS,
    async start({ cluster, victim }) {
      await cluster.network.separate([victim], cluster.others(victim));
      return () => cluster.network.heal();
    },
  },
  {
    name: "partition: clients reach both sides",
    brokersMin: 4,
    lastsMs: LASTS_MS,
    servedMs: SERVED_MS,
    backMs: BACK_MS,
    async start(context) {
      const [one, other] = halves(context);
      await context.cluster.network.separate(one, other);
      return () => context.cluster.network.heal();
    },
  },
  {
    name: "one-way: receives from brokers, cannot send",
    lastsMs: LASTS_MS,
    servedMs: SERVED_MS,
    backMs: BACK_MS,
    async start({ cluster, victim }) {
      await Promise.all(cluster.others(victim).map((other) => cluster.network.block(victim, other)));
      return () => cluster.network.heal();
    },
  },
  {
    name: "one-way: sends, cannot receive",
    lastsMs: LASTS_MS,
    servedMs: SERVED_MS,
    backMs: BACK_MS,
    async start({ cluster, victim }) {
      await Promise.all([...cluster.others(victim), CLIENTS].map((other) => cluster.network.block(other, victim)));
      return () => cluster.network.heal();
    },
  },
  {
    name: "ring: each broker reaches two neighbours",
    brokersMin: 4,
    lastsMs: LASTS_MS,
    servedMs: SERVED_MS,
    backMs: BACK_MS,
    async start({ cluster }) {
      const { nodeIds } = cluster;
      const isNeighbour = (one: number, other: number): boolean =>
        [1, nodeIds.length - 1].includes(Math.abs(one - other));
      const blocks = nodeIds.flatMap((one) =>
        cluster.others(one).flatMap((other) => (isNeighbour(one, other) ? [] : [cluster.network.block(one, other)])),
      );
      await Promise.all(blocks);
      return () => cluster.network.heal();
    },
  },
  {
    name: "one link of the leader is down",
    isSickness: true,
    lastsMs: LASTS_MS,
    servedMs: SERVED_MS,
    backMs: BACK_MS,
    async start({ cluster, victim, random }) {
      await cluster.network.separate([victim], [random.pick(cluster.others(victim)) ?? victim]);
      return () => cluster.network.heal();
    },
  },
  {
    // The time until service counts from the end of the outage. The waiting clients must find the new leaders.
    name: "long outage, and one broker stays cut off",
    isSickness: true,
    isAlone: true,
    lastsMs: LASTS_MS,
    servedMs: 6_000,
    backMs: 10_000,
    async start({ cluster, victim }) {
      const { network, nodeIds } = cluster;
      await Promise.all(nodeIds.map((one) => network.separate([one], nodeIds.slice(0, nodeIds.indexOf(one)))));
      await sleep(OUTAGE_MS);
      await network.connect(cluster.others(victim));
      return () => network.heal();
    },
  },
];

/** Divides the brokers into a minority with the affected broker, and the others. */
function halves({ cluster, victim }: FaultContext): readonly [number[], number[]] {
  const minority = [victim, ...cluster.others(victim)].slice(0, Math.ceil(cluster.nodeIds.length / 2) - 1);
  return [minority, cluster.others(...minority)];
}
