import type { ClusterView } from "../../core/cluster/view.ts";
import { ConnectionRefusal } from "./connection-refusal.ts";
import type { ListenerPort } from "./listener.ts";

/** Returns why the broker cannot serve the clients of a port at present. */
export function clusterRefusal(
  { ready, featureLevel }: Pick<ClusterView, "ready" | "featureLevel">,
  { title, featureLevel: needed }: ListenerPort,
): ConnectionRefusal | undefined {
  // An answer from old metadata would tell a client that its topics do not exist.
  if (!ready) return new ConnectionRefusal("not_ready", "the broker is catching up with the cluster metadata");
  if (featureLevel >= needed) return undefined;
  const remedy = "upgrade all brokers, then run: quire cluster upgrade";
  return new ConnectionRefusal(
    "feature_level",
    `${title} clients need feature level ${needed}, and the cluster has level ${featureLevel}; ${remedy}`,
  );
}
