import type { TestContext } from "node:test";
import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { checkPlan } from "../../../src/tools/cluster-file/apply-plan.ts";
import { parseClusterFile } from "../../../src/tools/cluster-file/cluster-file.ts";
import { exportCluster, exportText } from "../../../src/tools/cluster-file/export-cluster.ts";
import { planChanges } from "../../../src/tools/cluster-file/plan-changes.ts";
import { startMemoryCluster } from "../../support/memory-cluster.ts";

export async function start(t: TestContext, brokers = 1) {
  const { cluster, quire } = await startMemoryCluster({ brokers });
  t.after(() => cluster.stop());
  const plan = (content: string, prunes = false) =>
    planChanges(quire, parseClusterFile({ path: "f", content }, stateKinds), { prunes, environment: {} });
  const apply = async (content: string, { prunes = false, allowsLoss = false } = {}): Promise<string[]> => {
    const planned = await plan(content, prunes);
    await (await checkPlan(planned, { allowsLoss }))();
    return planned.changes.map(({ kind, label }) => `${kind} ${label}`);
  };
  return { quire, plan, apply, exported: async () => exportText(await exportCluster(quire, stateKinds)) };
}
