import { Machine } from "../../../../src/testing/kernel/machine.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import type { Scenario } from "../../../simulation/scenarios/scenario.ts";
import { RawClient } from "../support/raw-client.ts";

/** Returns a client whose channel 1 is open. */
export async function connectAmqp({ world, network }: Scenario, { machine }: SimBroker): Promise<RawClient> {
  const process = new Machine({ world, name: "amqp-client" }).start();
  const client = new RawClient(network.portsOf(process).connectSocket(`${machine.name}:5672`));
  await client.open();
  await client.call(1, "channel.open");
  return client;
}
