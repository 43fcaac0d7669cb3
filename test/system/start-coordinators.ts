import type { InProcessCluster } from "../support/in-process-cluster.ts";
import { Stubs } from "../support/stubs.ts";
import { until } from "../support/until.ts";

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
