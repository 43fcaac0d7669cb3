import { protocolFeatures } from "../../../support/installed/simulation.js";
import { accessFeatures } from "../permissions/access-features.js";
import { clusterFeatures } from "./cluster-features.js";
import type { Feature } from "./feature.js";
import { grpcFeatures } from "./grpc-features.js";
import { workloadFeatures } from "./workload-features.js";

/** Those of the cluster come last, because some of them change all topics of the plan. */
export const FEATURES: readonly Feature[] = [
  ...grpcFeatures,
  ...workloadFeatures,
  ...accessFeatures,
  ...protocolFeatures,
  ...clusterFeatures,
];
