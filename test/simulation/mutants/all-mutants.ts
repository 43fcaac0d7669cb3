import { protocolMutants } from "../../support/installed/mutants.js";
import { accessMutants } from "./access-mutants.js";
import { attachMutants } from "./attach-mutants.js";
import { batchMutants } from "./batch-mutants.js";
import { brokerMutants } from "./broker-mutants.js";
import { clientMutants } from "./client-mutants.js";
import { clusterMutants } from "./cluster-mutants.js";
import { compactionMutants } from "./compaction-mutants.js";
import { consensusMutants } from "./consensus-mutants.js";
import { flowMutants } from "./flow-mutants.js";
import { followMutants } from "./follow-mutants.js";
import { groupMutants } from "./group-mutants.js";
import { grownIdMutants } from "./grown-id-mutants.js";
import { grownReaderMutants } from "./grown-reader-mutants.js";
import { growthMutants } from "./growth-mutants.js";
import { jobIdMutants } from "./job-id-mutants.js";
import { jobsMutants } from "./jobs-mutants.js";
import { mixedClusterMutants } from "./mixed-cluster-mutants.js";
import { movedKeyMutants } from "./moved-key-mutants.js";
import type { Mutant } from "./mutant.js";
import { operationMutants } from "./operation-mutants.js";
import { orderMutants } from "./order-mutants.js";
import { placementMutants } from "./placement-mutants.js";
import { queueMutants } from "./queue-mutants.js";
import { rackMutants } from "./rack-mutants.js";
import { replicaMutants } from "./replica-mutants.js";
import { resultMutants } from "./result-mutants.js";
import { scheduleMutants } from "./schedule-mutants.js";
import { smallLogMutants } from "./small-log-mutants.js";
import { storageMutants } from "./storage-mutants.js";
import { tenantMutants } from "./tenant-mutants.js";
import { tierMutants } from "./tier-mutants.js";
import { transactionMutants } from "./transaction-mutants.js";
import { workMutants } from "./work-mutants.js";
import { writeMutants } from "./write-mutants.js";

/**
 * All deliberate mistakes, at least one for each safety rule. Those in consensus come last, because its own simulation
 * finds most of them.
 */
export const ALL_MUTANTS: readonly Mutant[] = [
  ...storageMutants,
  ...smallLogMutants,
  ...replicaMutants,
  ...clusterMutants,
  ...mixedClusterMutants,
  ...brokerMutants,
  ...clientMutants,
  ...followMutants,
  ...rackMutants,
  ...groupMutants,
  ...queueMutants,
  ...jobIdMutants,
  ...grownIdMutants,
  ...scheduleMutants,
  ...orderMutants,
  ...batchMutants,
  ...workMutants,
  ...resultMutants,
  ...flowMutants,
  ...tenantMutants,
  ...transactionMutants,
  ...operationMutants,
  ...attachMutants,
  ...compactionMutants,
  ...accessMutants,
  ...protocolMutants,
  ...jobsMutants,
  ...tierMutants,
  ...writeMutants,
  ...growthMutants,
  ...movedKeyMutants,
  ...grownReaderMutants,
  ...placementMutants,
  ...consensusMutants,
];
