/** The gRPC clients of the shared topic. */
import { features } from "../../../../src/base/feature-level.ts";
import { orderedGroup, sendExpiring, sendOrdered, unorderedGroup } from "../growth/job-workloads.ts";
import {
  appendRaw,
  appendWithKeys,
  consumerGroup,
  produce,
  producePadded,
  read,
  sendOnStream,
  transact,
} from "../stage/log-programs.ts";
import type { Feature } from "./feature.ts";

export const grpcFeatures: readonly Feature[] = [
  {
    name: "producer",
    oldestLevel: 1,
    writes: true,
    paths: ["records of producers"],
    cast: () => ({ writers: { producer: produce } }),
  },
  {
    name: "transactional producer",
    oldestLevel: 1,
    writes: true,
    paths: ["transactions on a shared topic"],
    cast: () => ({ writers: { tx: transact } }),
  },
  {
    name: "raw producers",
    writes: true,
    paths: ["answers of Append", "answers of Send", "refusals by a fence", "repeated idempotency keys"],
    cast: () => ({ writers: { stream: sendOnStream, raw: appendRaw, keyed: appendWithKeys } }),
  },
  {
    name: "delays",
    oldestLevel: 1,
    writes: true,
    paths: ["jobs with options"],
    cast: () => ({ writers: { delayer: sendOrdered } }),
  },
  {
    name: "expiry",
    writes: true,
    paths: ["jobs that may expire"],
    cast: () => ({ writers: { expirer: sendExpiring } }),
  },
  {
    name: "compression",
    writes: true,
    paths: ["records that compress well"],
    // The other codecs work in threads, so their runs would not repeat.
    cast: () => ({ writers: { compressor: { connect: { compression: "gzip" }, program: producePadded } } }),
  },
  { name: "reader", oldestLevel: 1, paths: ["records of readers"], cast: () => ({ readers: { reader: read } }) },
  {
    name: "consumer group",
    oldestLevel: 1,
    paths: ["records in groups that commit after"],
    cast: (stage) => consumerGroup(stage, "group", "after"),
  },
  {
    name: "commit before",
    oldestLevel: 1,
    paths: ["records in groups that commit before"],
    cast: (stage) => consumerGroup(stage, "hasty", "before"),
  },
  { name: "queue group", oldestLevel: 1, paths: ["calls of the group unordered"], cast: unorderedGroup },
  {
    name: "ordered queue group",
    oldestLevel: features.jobFeatures.level,
    paths: ["calls of the group ordered"],
    cast: orderedGroup,
  },
];
