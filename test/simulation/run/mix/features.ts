import { protocolFeatures } from "../../../support/installed/simulation.ts";
import { accessFeatures } from "../permissions/access-features.ts";
import { clusterFeatures } from "./cluster-features.ts";
import type { Feature } from "./feature.ts";
import { grpcFeatures } from "./grpc-features.ts";
import { workloadFeatures } from "./workload-features.ts";

/** Those of the cluster come last, because some of them change all topics of the plan. */
export const FEATURES: readonly Feature[] = [
  ...grpcFeatures,
  ...workloadFeatures,
  ...accessFeatures,
  ...protocolFeatures,
  ...clusterFeatures,
];
