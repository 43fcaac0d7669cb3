import type { ProtocolPlan, SimulatedProtocol } from "../../../simulation/run/simulated-protocol.js";
import { RocketmqClients } from "./rocketmq-clients.js";
import { ROCKETMQ_FLAGS, withRocketmq } from "./rocketmq-plan.js";

const name = "rocketmq";

export const rocketmqSimulation: SimulatedProtocol = {
  name,
  help: "Clients speak RocketMQ, with all kinds of messages and consumers",
  withClients(general, random) {
    const { rocketmq, ...plan } = withRocketmq(general, random);
    const protocol: ProtocolPlan = {
      name,
      flags: ROCKETMQ_FLAGS,
      writesPlannedTopics: true,
      createClients: (surroundings) => new RocketmqClients({ ...surroundings, plan: rocketmq }),
    };
    return { ...plan, protocol };
  },
};
