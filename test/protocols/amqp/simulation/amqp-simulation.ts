import type { ProtocolPlan, SimulatedProtocol } from "../../../simulation/run/simulated-protocol.ts";
import { AmqpClients } from "./amqp-clients.ts";
import { withAmqp } from "./amqp-plan.ts";

const name = "amqp";

export const amqpSimulation: SimulatedProtocol = {
  name,
  help: "Clients speak AMQP 0-9-1, with stored and temporary queues",
  withClients(general, random) {
    const { amqp, ...plan } = withAmqp(general, random);
    const protocol: ProtocolPlan = {
      listeners: [name],
      topics: amqp.queues.map((queue) => queue.name),
      areTopicsQueues: true,
      createClients: (surroundings) => new AmqpClients({ ...surroundings, plan: amqp }),
    };
    return { ...plan, protocols: [protocol] };
  },
};
