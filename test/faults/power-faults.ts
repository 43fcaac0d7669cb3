import type { Fault, FaultContext } from "./fault.ts";

const needs = "power-cut" as const;
const OFF_MS = 1_000;
const BACK_MS = 6_000;

/** Power losses: unsynced data is lost, connections are silent, and the file systems recover from their journals. */
export const powerFaults: readonly Fault[] = [
  {
    name: "power loss of one",
    needs,
    lastsMs: 3_000,
    servedMs: 4_000,
    backMs: BACK_MS,
    start: (context) => powerLoss(context, [context.victim]),
  },
  {
    name: "power loss of a majority",
    needs,
    lastsMs: OFF_MS,
    backMs: BACK_MS,
    start: (context) =>
      powerLoss(
        context,
        [context.victim, ...context.cluster.others(context.victim)].slice(
          0,
          Math.floor(context.cluster.nodeIds.length / 2) + 1,
        ),
      ),
  },
  {
    name: "power loss of all",
    needs,
    lastsMs: OFF_MS,
    backMs: BACK_MS + 2_000,
    start: (context) => powerLoss(context, context.cluster.nodeIds),
  },
];

async function powerLoss({ cluster }: FaultContext, nodeIds: readonly number[]): Promise<() => Promise<void>> {
  await cluster.powerOff(nodeIds);
  return () => cluster.powerOn(nodeIds);
}
