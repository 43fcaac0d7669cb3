import { QuireError } from "../../../../src/client/index.js";
import type { ClusterSimulation } from "../cluster-simulation.js";
import type { TopicPlan } from "../plan.js";
import { type ClientLife, SimClient } from "../sim-client.js";
import type { TierObserver } from "./tier-observer.js";

/** Returns a client that turns tiering off and on, and creates and deletes a tiered topic, always with the same name. Its operations may fail. */
export function tierOperator({ world, network, plan, addresses, operator }: ClusterSimulation, observer: TierObserver): SimClient {
  const random = world.random("tier operator");
  const switchTiering = async ({ quire }: ClientLife): Promise<void> => {
    const settings = random.oneIn(4) ? { tiered: false } : { tiered: true, localRetentionMs: random.oneIn(5) ? 0 : 1_000 };
    await quire.topic((random.pick(plan.topics) as TopicPlan).name).update({ settings });
    observer.count(settings.tiered ? "times turned on" : "times turned off");
  };
  const createAndDelete = async ({ quire, pause }: ClientLife): Promise<void> => {
    const topic = quire.topic("passing-tiered");
    const replicas = Math.min(plan.brokers, Math.max(3, 2 * plan.damagedDisksMax + 1));
    await topic.create({ partitions: 1, replicas, ifNotExists: true, settings: { tiered: true } });
    for (let value = 0; value < 3; value++) await topic.send(value).then(() => pause(random.between(0, 2_000)));
    await topic.delete();
  };
  const work = async (life: ClientLife): Promise<void> => {
    while (life.isOn()) {
      await life.pause(random.between(0, 2 * (plan.tiers?.changeMs ?? 0)));
      if (!life.isOn() || !operator.isReady) continue;
      await (random.oneIn(4) ? createAndDelete : switchTiering)(life).catch((thrown: unknown) => {
        if (!(thrown instanceof QuireError)) throw thrown;
        world.log("tiers", `operation fails: ${thrown.reason}: ${thrown.message}`);
      });
    }
  };
  return new SimClient({ world, network, name: "tiers", brokers: addresses, connect: { adminTimeoutMs: 15_000, deliveryTimeoutMs: 15_000 }, work });
}
