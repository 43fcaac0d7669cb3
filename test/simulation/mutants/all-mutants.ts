import { protocolMutants } from "../../support/installed/mutants.ts";
import { accessMutants } from "./access-mutants.ts";
import { attachMutants } from "./attach-mutants.ts";
import { batchMutants } from "./batch-mutants.ts";
import { brokerMutants } from "./broker-mutants.ts";
import { clientMutants } from "./client-mutants.ts";
import { clusterMutants } from "./cluster-mutants.ts";
import { compactionMutants } from "./compaction-mutants.ts";
import { consensusMutants } from "./consensus-mutants.ts";
import { flowMutants } from "./flow-mutants.ts";
import { followMutants } from "./follow-mutants.ts";
import { groupMutants } from "./group-mutants.ts";
import { grownIdMutants } from "./grown-id-mutants.ts";
import { grownReaderMutants } from "./grown-reader-mutants.ts";
import { growthMutants } from "./growth-mutants.ts";
import { jobIdMutants } from "./job-id-mutants.ts";
import { jobsMutants } from "./jobs-mutants.ts";
import { mixedClusterMutants } from "./mixed-cluster-mutants.ts";
import { movedKeyMutants } from "./moved-key-mutants.ts";
import type { Mutant } from "./mutant.ts";
import { operationMutants } from "./operation-mutants.ts";
import { orderMutants } from "./order-mutants.ts";
import { placementMutants } from "./placement-mutants.ts";
import { queueMutants } from "./queue-mutants.ts";
import { rackMutants } from "./rack-mutants.ts";
import { replicaMutants } from "./replica-mutants.ts";
import { resultMutants } from "./result-mutants.ts";
import { scheduleMutants } from "./schedule-mutants.ts";
import { smallLogMutants } from "./small-log-mutants.ts";
import { storageMutants } from "./storage-mutants.ts";
import { tenantMutants } from "./tenant-mutants.ts";
import { tierMutants } from "./tier-mutants.ts";
import { transactionMutants } from "./transaction-mutants.ts";
import { workMutants } from "./work-mutants.ts";
import { writeMutants } from "./write-mutants.ts";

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
