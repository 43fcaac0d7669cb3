import type { Life } from "./stage.ts";

const AIMED_FAULT_MS_MAX = 2_500;

/** Hits a broker when its view gets the growth or a fence, or just after. Random times seldom hit these moments. */
export function aimFault({ stage, topic, random }: Life): void {
  const { world, network, brokers } = stage;
  const broker = random.pick(brokers.filter(({ routing }) => routing !== undefined));
  const { process, routing } = broker ?? {};
  const inject = (): void => {
    if (stage.areFaultsOver || broker === undefined || !process?.isAlive) return;
    const fault = random.pick(["kill", "power loss", "pause", "isolation"] as const) ?? "kill";
    if (fault === "kill") process.die();
    else if (fault === "power loss") process.machine.losePower();
    else if (fault === "pause") process.pause();
    else
      network.faults.isolate(
        process.name,
        brokers.flatMap((other) => (other === broker ? [] : other.machine.name)),
      );
    stage.count("aimed faults");
    world.after(random.between(50, AIMED_FAULT_MS_MAX), "heal", () => {
      if (fault === "pause") process.resume();
      else if (fault === "isolation") network.faults.heal();
      else broker.start();
    });
  };
  // The leaders of the children are the last change before a fence is proposed.
  let changes = 1 + random.below(8);
  const unwatch = routing?.view.watch(() => {
    if (--changes > 0) return;
    unwatch?.();
    world.after(random.between(0, 10), "aimed fault", inject);
  }, topic.name);
}
