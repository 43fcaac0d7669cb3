import { access, authors, secrets } from "./access-kinds.ts";
import {
  abandonment,
  counters,
  deadLetters,
  jobErrors,
  jobs,
  pauses,
  queueGroups,
  schedules,
  shareConfigs,
} from "./queue-kinds.ts";
import type { StateKind } from "./state-kind.ts";
import { cluster, consumerGroups, origins, producers, records, schemas, topics, transactions } from "./topic-kinds.ts";

/** The kinds that belong to no protocol, in the order of the commands' messages and of the manual. */
export const coreKinds: readonly StateKind[] = [
  topics,
  records,
  consumerGroups,
  queueGroups,
  pauses,
  jobs,
  access,
  schedules,
  schemas,
  deadLetters,
  abandonment,
  authors,
  jobErrors,
  counters,
  producers,
  secrets,
  shareConfigs,
  transactions,
  origins,
  cluster,
];
