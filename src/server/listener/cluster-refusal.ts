import type { ClusterView } from "../../core/cluster/view.ts";
import { ConnectionRefusal } from "./connection-refusal.ts";

/** Returns why the broker cannot serve clients at present. */
export function clusterRefusal({ ready }: Pick<ClusterView, "ready">): ConnectionRefusal | undefined {
  // An answer from old metadata would tell a client that its topics do not exist.
  return ready ? undefined : new ConnectionRefusal("not_ready", "the broker is catching up with the cluster metadata");
}
