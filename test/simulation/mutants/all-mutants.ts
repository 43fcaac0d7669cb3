import { protocolMutants } from "../../support/installed/mutants.ts";
import { accessMutants } from "./access-mutants.ts";
import { brokerMutants } from "./broker-mutants.ts";
import { clientMutants } from "./client-mutants.ts";
import { clusterMutants } from "./cluster-mutants.ts";
import { compactionMutants } from "./compaction-mutants.ts";
import { consensusMutants } from "./consensus-mutants.ts";
import { groupMutants } from "./group-mutants.ts";
import { grownReaderMutants } from "./grown-reader-mutants.ts";
import { growthMutants } from "./growth-mutants.ts";
import { jobsMutants } from "./jobs-mutants.ts";
import { mixedClusterMutants } from "./mixed-cluster-mutants.ts";
import type { Mutant } from "./mutant.ts";
import { operationMutants } from "./operation-mutants.ts";
import { orderMutants } from "./order-mutants.ts";
import { queueMutants } from "./queue-mutants.ts";
import { replicaMutants } from "./replica-mutants.ts";
import { smallLogMutants } from "./small-log-mutants.ts";
import { storageMutants } from "./storage-mutants.ts";
import { tierMutants } from "./tier-mutants.ts";
import { transactionMutants } from "./transaction-mutants.ts";

/**
 * All deliberate mistakes. They prove that the simulation notices faults, and that the tests guard consensus and
 * storage. For any other test, break the code once by hand.
 */
export const ALL_MUTANTS: readonly Mutant[] = [
  ...storageMutants,
  ...smallLogMutants,
  ...replicaMutants,
  ...clusterMutants,
  ...mixedClusterMutants,
  ...brokerMutants,
  ...clientMutants,
  ...groupMutants,
  ...queueMutants,
  ...orderMutants,
  ...transactionMutants,
  ...operationMutants,
  ...compactionMutants,
  ...accessMutants,
  ...protocolMutants,
  ...jobsMutants,
  ...tierMutants,
  ...growthMutants,
  ...grownReaderMutants,
  ...consensusMutants,
];
