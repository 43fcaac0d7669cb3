import { QuireError } from "../../base/errors.ts";
import type { BrokerProgress, MovePlan, Quire } from "../../client/index.ts";
import { paragraph, plural, print, printJson, printMessage } from "../output/print.ts";
import { approvePlan, estimateFor, type PlanArgs } from "./approve-plan.ts";
import { follow, movesRemainder, type Remainder, type Subject } from "./follow.ts";

export type RemovalArgs = PlanArgs & { readonly "allow-fewer-domains": boolean };

/**
 * Carries out `broker remove` and `broker replace`. For a broker that is already leaving or removed, it only waits or
 * reports, so it can be repeated.
 */
export async function removeBroker(
  quire: Quire,
  nodeId: number,
  successor: number | undefined,
  args: RemovalArgs,
): Promise<void> {
  const { admin } = quire;
  const report = (progress: BrokerProgress, plan: MovePlan | null, text: string): void =>
    args.json ? printJson({ ...progress, plan }) : print(paragraph(text));
  const before = await admin.broker(nodeId);
  if (before.state === "removed")
    return report(
      before,
      null,
      `Broker ${nodeId} does not belong to the cluster. If it was removed, it may be switched off.`,
    );
  const removal = { ...(successor !== undefined && { successor }), allowFewerDomains: args["allow-fewer-domains"] };
  let plan: MovePlan | null = null;
  if (before.state !== "leaving" || (successor ?? before.successor) !== before.successor || args["dry-run"] === true) {
    plan = await admin.planRemoval(nodeId, { ...removal, ...estimateFor(args) });
    const destination = successor === undefined ? "the other brokers" : `broker ${successor}`;
    const first = before.alive
      ? `move to ${destination}`
      : `are rebuilt on ${destination} from the other copies, because it is not connected`;
    const heading =
      `Broker ${nodeId} leaves the cluster for ` +
      `good.${before.replicas === 0 ? " It has no replicas." : ` First its replicas ${first}.`}`;
    if (!(await approvePlan(quire, plan, args, { heading, word: String(nodeId) }))) {
      if (args.json && args["dry-run"] === true) printJson({ ...before, plan });
      return;
    }
    await admin.removeBroker(nodeId, removal);
  } else if (args.bytesPerSecond !== undefined) await admin.throttleMoves(args.bytesPerSecond);
  const again = `quire broker remove ${nodeId}`;
  if (args["no-wait"]) {
    const started = await admin.broker(nodeId);
    const { obstacles } = started.moves;
    if (obstacles.length > 0) printMessage(`The removal is waiting, because ${obstacles.join(", and ")}.`);
    return report(
      started,
      plan,
      `The removal of broker ${nodeId} has started. To wait until it may be switched off: ${again}`,
    );
  }
  const after = await followRemoval(admin, nodeId, { kind: "broker", name: String(nodeId) });
  report(after, plan, `Broker ${nodeId} is removed, and may be switched off.`);
}

/** Waits until a leaving broker is removed. @throws QuireError CONFLICT if the removal is cancelled */
export async function followRemoval(
  admin: Quire["admin"],
  nodeId: number,
  { kind, name }: Subject,
): Promise<BrokerProgress> {
  const after = await follow<BrokerProgress, BrokerProgress>({
    label: `Removing broker ${nodeId}`,
    advice: [`to wait again: quire ${kind} remove ${name}`, `to cancel: quire ${kind} resume ${name}`],
    wait: (options) => admin.waitForBroker(nodeId, options),
    remainder,
  });
  if (after.state !== "removed")
    throw new QuireError("CONFLICT", `somebody has cancelled the removal of broker ${nodeId}; do not switch it off`);
  return after;
}

function remainder({ replicas, moves }: BrokerProgress): Remainder {
  if (moves.moves > 0) return movesRemainder(moves);
  if (moves.obstacles.length > 0)
    return { text: `${plural(replicas, "replica")} to go`, count: replicas, bytes: 0, obstacles: moves.obstacles };
  const text =
    replicas > 0
      ? `choosing brokers for ${plural(replicas, "replica")}; they must be connected and have room`
      : "handing over its part in the cluster metadata, which needs a majority of the remaining voters";
  return { text, count: replicas, bytes: 0, obstacles: [] };
}
