import { abortable } from "../../base/waiting.ts";
import { connect, type Quire } from "../../client/index.ts";
import { stateKinds } from "../../installed/state-kinds.ts";
import { checkPlan } from "../../tools/cluster-file/apply-plan.ts";
import { type ClusterFile, readClusterFile } from "../../tools/cluster-file/cluster-file.ts";
import { planChanges } from "../../tools/cluster-file/plan-changes.ts";
import { planLines } from "../output/cluster-plan-text.ts";
import { printMessage } from "../output/print.ts";

/**
 * Reads a cluster file before any broker starts, and returns the function that applies it.
 *
 * @throws QuireError INVALID_FIELD
 */
export function devFile(path: string): (brokers: readonly string[], signal: AbortSignal) => Promise<void> {
  const file = readClusterFile(path, stateKinds);
  return async (brokers, signal) => {
    await using quire = await connect({ brokers, signal });
    await abortable(apply(quire, file), signal);
  };
}

async function apply(quire: Quire, file: ClusterFile): Promise<void> {
  // This cluster has no logins, so a file for production works without its secrets.
  const plan = await planChanges(quire, file, { prunes: false, environment: undefined });
  for (const line of planLines(plan)) printMessage(line);
  const run = await checkPlan(plan, { allowsLoss: false });
  await run();
}
