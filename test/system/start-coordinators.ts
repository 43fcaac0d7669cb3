import type { InProcessCluster } from "../support/in-process-cluster.js";
import { Stubs } from "../support/stubs.js";
import { until } from "../support/until.js";

/**
 * The first transaction of a cluster creates its coordinators. Stubs do not retry, so they must not race these
 * elections.
 */
export async function startCoordinators(cluster: Pick<InProcessCluster, "addresses" | "untilComplete">): Promise<void> {
  await cluster.untilComplete();
  const stubs = new Stubs(cluster.addresses[0] as string);
  const register = () =>
    stubs.ask("TransactionService.RegisterProducer", { timeoutMs: 1_000 }).then(Boolean, () => false);
  await until(register, "a producer is registered").finally(() => stubs.close());
  await cluster.untilComplete();
}
