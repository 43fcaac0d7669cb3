import { DEFAULT_MQTT_TOPIC } from "../../../../src/protocols/mqtt/model/mapping.ts";
import type { ProtocolPlan, SimulatedProtocol } from "../../../simulation/run/simulated-protocol.ts";
import { MqttClients } from "./mqtt-clients.ts";
import { MAPPED, withMqtt } from "./mqtt-plan.ts";

const name = "mqtt";

export const mqttSimulation: SimulatedProtocol = {
  name,
  help: "Clients are MQTT devices, with sessions, wills and retained messages",
  withClients(general, random) {
    const { mqtt, ...plan } = withMqtt(general, random);
    const protocol: ProtocolPlan = {
      listeners: [name],
      topics: [DEFAULT_MQTT_TOPIC, MAPPED.topic],
      createClients: (surroundings) => new MqttClients({ ...surroundings, plan: mqtt }),
    };
    return { ...plan, protocols: [protocol] };
  },
};
