import { QuireError } from "../../../../src/client/index.js";
import type { ClusterSimulation } from "../cluster-simulation.js";
import type { TopicPlan } from "../plan.js";
import { type ClientLife, SimClient } from "../sim-client.js";
import type { TierObserver } from "./tier-observer.js";

/** Returns a client that turns tiering off and on, and creates and deletes tiered topics. Its operations may fail. */
export function tierOperator({ world, network, plan, addresses, operator }: ClusterSimulation, observer: TierObserver): SimClient {
  const random = world.random("tier operator");
  const switchTiering = async ({ quire }: ClientLife): Promise<void> => {
    const settings = random.oneIn(4) ? { tiered: false } : { tiered: true, localRetentionMs: random.oneIn(5) ? 0 : 1_000 };
    await quire.topic((random.pick(plan.topics) as TopicPlan).name).update({ settings });
    observer.count(settings.tiered ? "times turned on" : "times turned off");
  };
  const createAndDelete = ({ quire, pause }: ClientLife): Promise<unknown> => operator.passingTopic(() => pause(random.between(0, 1_200)))(quire);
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
