import { Machine } from "../../../../src/testing/kernel/machine.js";
import type { SimBroker } from "../../../simulation/run/sim-broker.js";
import type { Scenario } from "../../../simulation/scenarios/scenario.js";
import { RawClient } from "../support/raw-client.js";

/** Returns a client whose channel 1 is open. */
export async function connectAmqp({ world, network }: Scenario, { machine }: SimBroker): Promise<RawClient> {
  const process = new Machine({ world, name: "amqp-client" }).start();
  const client = new RawClient(network.portsOf(process).connectSocket(`${machine.name}:5672`));
  await client.open();
  await client.call(1, "channel.open");
  return client;
}
