import { ROCKETMQ_REMOTING } from "../../../../src/protocols/rocketmq/model/rocketmq-settings.ts";
import type { RandomStream } from "../../../../src/testing/kernel/random-stream.ts";
import type { Plan } from "../../../simulation/run/plan.ts";
import type { ProtocolPlan, SimulatedProtocol } from "../../../simulation/run/simulated-protocol.ts";
import { RemotingClients } from "./remoting/remoting-clients.ts";
import { REMOTING_FLAGS, withRemoting } from "./remoting/remoting-plan.ts";
import { RocketmqClients } from "./rocketmq-clients.ts";
import { ROCKETMQ_FLAGS, withRocketmq } from "./rocketmq-plan.ts";

const name = "rocketmq";

export const rocketmqSimulation: SimulatedProtocol = {
  name,
  help: "Clients speak RocketMQ, with all kinds of messages and consumers: gRPC with odd seeds, Remoting with even ones",
  withClients: (general, random, seed) => (seed % 2 === 0 ? withRemotingClients : withGrpcClients)(general, random),
};

export function withGrpcClients(general: Plan, random: RandomStream): Plan {
  const { rocketmq, ...plan } = withRocketmq(general, random);
  const protocol: ProtocolPlan = {
    listeners: [name],
    flags: ROCKETMQ_FLAGS,
    createClients: (surroundings) => new RocketmqClients({ ...surroundings, plan: rocketmq }),
  };
  return { ...plan, protocols: [protocol] };
}

export function withRemotingClients(general: Plan, random: RandomStream): Plan {
  const { remoting, ...plan } = withRemoting(general, random);
  const protocol: ProtocolPlan = {
    listeners: [ROCKETMQ_REMOTING.name],
    flags: REMOTING_FLAGS,
    createClients: (surroundings) => new RemotingClients({ ...surroundings, plan: remoting }),
  };
  return { ...plan, protocols: [protocol] };
}
