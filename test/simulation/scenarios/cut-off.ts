import type { SimBroker } from "../run/sim-broker.ts";
import type { Scenario } from "./scenario.ts";

/** Blocks the network between one broker and the others, until the returned function is called. */
export function cutOff({ network, brokers }: Scenario, broker: SimBroker, from = brokers): () => void {
  const others = from.filter((other) => other !== broker).map(({ machine }) => machine.name);
  const links = others.flatMap((other) => [
    network.link(broker.machine.name, other),
    network.link(other, broker.machine.name),
  ]);
  for (const link of links) link.block("all");
  return () => {
    for (const link of links) link.unblock();
  };
}
