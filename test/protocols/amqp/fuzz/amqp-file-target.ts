import { clusterFileTarget } from "../../../fuzz/cluster-file-targets.ts";

export const amqpFileTarget = clusterFileTarget("a cluster file with bindings", [
  "bindings: [{ source: a, destination: b, arguments: { c: [d: 1.5, null] } }]",
]);
