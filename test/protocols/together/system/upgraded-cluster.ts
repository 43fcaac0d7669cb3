import { join } from "node:path";
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import type { FlowContext } from "../../../soak/flows/flow.ts";
import type { ReleasedVersion } from "../../../support/released-version.ts";
import { MixedCluster, NODE_IDS } from "../../../system/mixed-cluster.ts";
import type { Site } from "./upgraded-state.ts";

const PROTOCOLS = ["amqp", "mqtt", "kafka", "rocketmq"] as const;

export interface UpgradedCluster {
  readonly cluster: MixedCluster;
  readonly addresses: FlowContext["addresses"];
  /** Returns the addresses of a broker, with a client. */
  readonly site: (client: Pick<Site, "quire" | "connect">, nodeId: number) => Site;
}

/** Creates a cluster of two releases with an object store and the listeners of the protocols. No broker runs yet. */
export async function upgradedCluster(released: ReleasedVersion): Promise<UpgradedCluster> {
  const ports = await freePorts((2 + PROTOCOLS.length) * NODE_IDS.length);
  const addresses: FlowContext["addresses"] = (protocol) =>
    protocol === "grpc"
      ? cluster.addresses
      : NODE_IDS.map((_, at) => `127.0.0.1:${ports[(2 + PROTOCOLS.indexOf(protocol)) * NODE_IDS.length + at]}`);
  const addressOf = (protocol: Parameters<FlowContext["addresses"]>[0], nodeId: number): string =>
    addresses(protocol)[nodeId - 1] ?? "";
  const cluster: MixedCluster = new MixedCluster(ports, released.program, (nodeId, folder) => [
    ...PROTOCOLS.flatMap((protocol) => [`--${protocol}-listen`, addressOf(protocol, nodeId)]),
    ...["--auth-mode", "optional", "--auth-allow-plaintext", "true"],
    ...["--tiering-store", join(folder, "store"), "--tiering-upload-after-ms", "100ms"],
    ...["--retention-check-ms", "250ms"],
  ]);
  const site: UpgradedCluster["site"] = (client, nodeId) => ({
    ...client,
    grpc: addressOf("grpc", nodeId),
    amqp: addressOf("amqp", nodeId),
    mqtt: addressOf("mqtt", nodeId),
    kafka: addressOf("kafka", nodeId),
  });
  return { cluster, addresses, site };
}
