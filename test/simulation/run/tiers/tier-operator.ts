import { QuireError } from "../../../../src/client/index.ts";
import type { ClusterSimulation } from "../cluster-simulation.ts";
import { type ClientLife, SimClient } from "../sim-client.ts";
import type { TierObserver } from "./tier-observer.ts";

const NAME = "tiers";
const RETRY_MS = 300;

/** Returns a client that turns tiering off and on, and creates and deletes tiered topics. Its operations may fail. */
export function tierOperator(
  { world, network, plan, addresses, operator, recorder }: ClusterSimulation,
  observer: TierObserver,
): SimClient {
  const random = world.random("tier operator");
  const untiered = new Set(plan.protocols.flatMap(({ topics = [] }) => topics));
  const topics = [...plan.topics.map(({ name }) => name), ...untiered];
  const logFailure = (thrown: unknown): void => {
    if (!(thrown instanceof QuireError)) throw thrown;
    world.log(NAME, `operation fails: ${thrown.reason}: ${thrown.message}`);
  };
  const startTiering = async ({ quire }: ClientLife, name: string): Promise<void> => {
    await quire.topic(name).update({ settings: { localRetentionMs: 1_000, segmentAgeMs: 1_000 } });
    untiered.delete(name);
    observer.count("topics of other protocols");
  };
  const switchTiering = async ({ quire }: ClientLife): Promise<void> => {
    const settings = random.oneIn(4)
      ? { tiered: false }
      : { tiered: true, localRetentionMs: random.oneIn(5) ? 0 : 1_000 };
    await quire.topic(random.pick(topics) as string).update({ settings });
    observer.count(settings.tiered ? "times turned on" : "times turned off");
  };
  const createAndDelete = ({ quire, pause }: ClientLife): Promise<unknown> =>
    operator.passingTopic(NAME, () => pause(random.between(0, 1_200)))(quire);
  const work = async (life: ClientLife): Promise<void> => {
    life.process.onDeath(() => recorder.clientDied(NAME));
    for (; life.isOn() && untiered.size > 0; await life.pause(RETRY_MS))
      await Promise.all([...untiered].map((name) => startTiering(life, name).catch(logFailure)));
    while (life.isOn()) {
      await life.pause(random.between(0, 2 * (plan.tiers?.changeMs ?? 0)));
      if (!life.isOn() || !operator.isReady) continue;
      await (random.oneIn(4) ? createAndDelete : switchTiering)(life).catch(logFailure);
    }
  };
  return new SimClient({
    world,
    network,
    name: NAME,
    brokers: addresses,
    connect: { adminTimeoutMs: 15_000, deliveryTimeoutMs: 15_000 },
    work,
  });
}
