import { checkQuorum, majority } from "../../base/topics/quorum-settings.ts";
import type { Quire, TopicDescription, UpdateTopicOptions } from "../../client/index.ts";
import { plural, printMessage } from "../output/print.ts";
import { approvePlan, estimateFor, type PlanArgs } from "./approve-plan.ts";
import { followMoves, noteObstacles } from "./follow.ts";

/**
 * Carries out a change of a topic that names its replicas. Returns the changed topic, or undefined if the user has not
 * confirmed the plan.
 */
export async function changeReplicas(
  quire: Quire,
  before: TopicDescription,
  change: UpdateTopicOptions & { readonly replicas: number },
  args: PlanArgs,
): Promise<TopicDescription | undefined> {
  const { name } = before;
  const { replicas: n, writeQuorum: w = majority(n), readQuorum: r = majority(n) } = change;
  if (n !== before.replicas) {
    checkQuorum({ n, w, r });
    const plan = await quire.admin.planReplicas(name, n, estimateFor(args));
    const loss = n < before.replicas ? " The other replicas are deleted, so the topic survives fewer failures." : "";
    const heading =
      `Each partition of topic ${name} gets ${plural(n, "replica")} instead of ${before.replicas}, ` +
      `with W=${w} and R=${r}.${loss}`;
    if (!(await approvePlan(quire, plan, args, { heading, word: name }))) return undefined;
  } else if (args.bytesPerSecond !== undefined) await quire.admin.throttleMoves(args.bytesPerSecond);
  const after = await quire.topic(name).update(change);
  if (after.partitionStates.every(({ target }) => target === undefined)) return after;
  if (args["no-wait"]) {
    printMessage(`The replicas change in the background. To wait for them: quire move list --wait --topic ${name}`);
    await noteObstacles(quire, { topic: name });
    return after;
  }
  await followMoves(quire, { topic: name }, { canCancel: false });
  return await quire.topic(name).describe();
}
