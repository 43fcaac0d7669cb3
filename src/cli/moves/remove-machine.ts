import type { Machine } from "../../base/cluster/by-machine.ts";
import { QuireError } from "../../base/errors.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import type { BrokerDescription, BrokerProgress, MovePlan, Quire } from "../../client/index.ts";
import { checkRemovals, type Removal } from "../../node/check-removals.ts";
import { paragraph, print, printJson } from "../output/print.ts";
import { approvePlan, estimateFor } from "./approve-plan.ts";
import { findMachine, machineText } from "./find-machine.ts";
import { followRemoval, type RemovalArgs } from "./remove-broker.ts";

/** Carries out `machine remove` and `machine replace`. While brokers of the machine remain, it can be repeated. */
export async function removeMachine(
  quire: Quire,
  names: { readonly old: string; readonly successor?: string },
  args: RemovalArgs,
): Promise<void> {
  const { admin } = quire;
  const { brokers } = await quire.cluster();
  const machine = findMachine(brokers, names.old);
  const successor = names.successor === undefined ? undefined : findMachine(brokers, names.successor);
  const allowFewerDomains = args["allow-fewer-domains"];
  const removals = removalsOf(machine, successor, allowFewerDomains);
  checkRemovals(removals, { brokers, topics: await quire.topics() });
  const plans: MovePlan[] = [];
  for (const { nodeId, options } of removals)
    plans.push(await admin.planRemoval(nodeId, { ...options, ...estimateFor(args) }));
  const plan = sumOf(plans);
  const report = (progress: readonly BrokerProgress[], text: string): void =>
    args.json ? printJson({ machine: machine.name, brokers: progress, plan }) : print(paragraph(text));
  const progressNow = () => Promise.all(machine.brokers.map(({ nodeId }) => admin.broker(nodeId)));
  if (plan !== null) {
    const destination = successor === undefined ? "the other machines" : `machine ${machineText(successor)}`;
    const heading = `Machine ${machineText(machine)} leaves the cluster for good. Its replicas go to ${destination}.`;
    if (!(await approvePlan(quire, plan, args, { heading, word: names.old }))) {
      if (args.json && args["dry-run"] === true) report(await progressNow(), "");
      return;
    }
  } else if (args["dry-run"] === true)
    return report(await progressNow(), `Machine ${machine.name} is leaving already.`);
  else if (args.bytesPerSecond !== undefined) await admin.throttleMoves(args.bytesPerSecond);
  // All removals begin before the first wait. Otherwise replicas would be copied to brokers that leave next.
  for (const { nodeId, options } of removals) await admin.removeBroker(nodeId, options);
  const name = shellWord(machine.name);
  if (args["no-wait"]) {
    const again = `To wait until it may be switched off: quire machine remove ${name}`;
    return report(await progressNow(), `The removal of machine ${machine.name} has started. ${again}`);
  }
  const removed: BrokerProgress[] = [];
  for (const { nodeId } of machine.brokers) removed.push(await followRemoval(admin, nodeId, { kind: "machine", name }));
  report(removed, `Machine ${machineText(machine)} is removed, and may be switched off.`);
}

/** Returns the removals that have not begun. The brokers of the successor take turns if they are fewer. */
export function removalsOf(
  machine: Machine<BrokerDescription>,
  successor: Machine<BrokerDescription> | undefined,
  allowFewerDomains: boolean,
): Removal[] {
  const successors = successor?.brokers.filter(({ alive, state }) => alive && state !== "leaving") ?? [];
  if (successor !== undefined && (successor.name === machine.name || successors.length === 0)) {
    const why = successor.name === machine.name ? "it is the same machine" : "its brokers are down or leaving";
    throw new QuireError(
      "INVALID_FIELD",
      `machine ${successor.name} cannot replace machine ${machine.name}: ${why}; choose another one`,
    );
  }
  return machine.brokers.flatMap(({ nodeId, state }, place) => {
    const heir = successors[place % successors.length]?.nodeId;
    if (state === "leaving" && heir === undefined) return [];
    return { nodeId, options: { ...(heir !== undefined && { successor: heir }), allowFewerDomains } };
  });
}

/** The brokers copy at the same time, but through one disk and network, so their times add up. */
function sumOf(plans: readonly MovePlan[]): MovePlan | null {
  const [first] = plans;
  if (first === undefined) return null;
  const sum = (key: "partitions" | "bytes" | "estimatedMs"): number =>
    plans.reduce((total, plan) => total + plan[key], 0);
  const notes = [...new Set(plans.flatMap((plan) => plan.notes))];
  return { ...first, partitions: sum("partitions"), bytes: sum("bytes"), estimatedMs: sum("estimatedMs"), notes };
}
