import { join } from "node:path";
import type { Quire } from "quiremq";
import { freePorts } from "../../../../src/tools/local-cluster/free-ports.ts";
import type { ReleasedVersion } from "../../../support/released-version.ts";
import { MixedCluster, NODE_IDS } from "../../../system/mixed-cluster.ts";
import type { Site } from "./upgraded-state.ts";

export const flagsWith = (store: string): string[] => [
  ...["--auth-mode", "optional", "--auth-allow-plaintext", "true"],
  ...["--tiering-store", store, "--tiering-upload-after-ms", "100ms", "--retention-check-ms", "250ms"],
  // Brokers only stop gracefully, so no election needs this timeout.
  ...["--timing-election-timeout-ms", "10s", "--timing-heartbeat-ms", "500ms"],
];

export interface UpgradedCluster {
  readonly cluster: MixedCluster;
  /** Returns the addresses of a broker, with a client. */
  readonly site: (client: Quire, nodeId: number) => Site;
}

/** Creates a cluster of two releases with an object store and the listeners of the protocols. No broker runs yet. */
export async function upgradedCluster(released: ReleasedVersion): Promise<UpgradedCluster> {
  const ports = await freePorts(5 * NODE_IDS.length);
  const listenersOf = (nodeId: number): Omit<Site, "quire" | "grpc"> => {
    const [amqp = "", mqtt = "", kafka = ""] = ports.slice(3 + 3 * nodeId).map((port) => `127.0.0.1:${port}`);
    return { amqp, mqtt, kafka };
  };
  const cluster = new MixedCluster(ports, released.program, {
    releaseHasHttp: true,
    flagsOf: (nodeId, folder) => [
      ...Object.entries(listenersOf(nodeId)).flatMap(([protocol, address]) => [`--${protocol}-listen`, address]),
      ...flagsWith(join(folder, "store")),
    ],
  });
  return {
    cluster,
    site: (quire, nodeId) => ({ quire, grpc: cluster.addresses[nodeId - 1] ?? "", ...listenersOf(nodeId) }),
  };
}
