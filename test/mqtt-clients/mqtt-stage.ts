import { splitAddress } from "../../src/base/address.ts";
import { ClientStage, stageTests } from "../support/outside-clients/client-stage.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";

export interface MqttStage extends ClientStage {
  /** The addresses of the MQTT listeners. */
  readonly addresses: readonly string[];
  readonly certificateFolder: string;
}

export const stageTest = stageTests<MqttStage>("mqtt", (secured, addresses) =>
  Object.assign(new ClientStage(secured), { addresses, certificateFolder: secured.certificateFolder }),
);

/** Starts a load balancer that uses the brokers in this order, each until it dies. */
export const balancer = ({ addresses }: MqttStage, ...nodeIds: number[]): Promise<TcpProxy> =>
  TcpProxy.start(...nodeIds.map((nodeId) => splitAddress(addresses[nodeId - 1] ?? "").port));
