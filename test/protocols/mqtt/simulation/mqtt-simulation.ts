import { DEFAULT_MQTT_TOPIC } from "../../../../src/protocols/mqtt/model/mapping.js";
import type { ProtocolPlan, SimulatedProtocol } from "../../../simulation/run/simulated-protocol.js";
import { MqttClients } from "./mqtt-clients.js";
import { MAPPED, withMqtt } from "./mqtt-plan.js";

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
