import { QuireError } from "../base/errors.ts";
import { runSliced } from "../base/scheduler/sliced.ts";
import { AutoBalancer } from "../core/cluster/balance/auto-balancer.ts";
import type { DiskLimits } from "../core/cluster/balance/disk-limits.ts";
import { planBalance } from "../core/cluster/balance/plan-balance.ts";
import type { Controller } from "../core/cluster/controller/controller.ts";
import type { ClusterView } from "../core/cluster/view.ts";
import { measureCluster } from "../server/statistics/plans/measure-cluster.ts";
import type { Statistics } from "../server/statistics/statistics.ts";
import type { BrokerContext } from "./broker-context.ts";

export const diskLimitsOf = ({ balance, disk }: BrokerContext["config"]): DiskLimits => ({
  percentMax: balance.diskPercentMax,
  reserveBytes: disk.reserveBytes,
});

/** Creates the job that gives new brokers their share of the partitions, and relieves disks. */
export function createAutoBalancer(
  { config, ports, scheduler, logger }: BrokerContext,
  view: ClusterView,
  admin: Controller,
  statistics: Statistics,
): AutoBalancer {
  const { clock } = ports;
  const lane = scheduler.background("balancing");
  const diskLimits = diskLimitsOf(config);
  return new AutoBalancer({
    view,
    admin,
    async plan(goal, pinned) {
      const cluster = await measureCluster({ view, statistics, diskLimits, lane }, pinned);
      const [silent] = cluster.silent;
      // A share is planned only once, so it must not rest on guessed sizes. A relief cannot wait.
      if (silent !== undefined && goal.kind === "share")
        throw new QuireError("NOT_READY", `broker ${silent} has not reported the sizes of its partitions`);
      return await runSliced(lane, planBalance(cluster, goal));
    },
    settings: config.balance,
    diskLimits,
    clock,
    logger: logger.child({ part: "balance" }),
  });
}
