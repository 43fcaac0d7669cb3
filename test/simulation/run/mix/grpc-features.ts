/** The gRPC clients of the shared topic. */
import { orderedGroup, sendOrdered, unorderedGroup } from "../growth/job-workloads.js";
import { appendRaw, consumerGroup, produce, read, sendOnStream, transact } from "../stage/log-programs.js";
import type { Feature } from "./feature.js";

export const grpcFeatures: readonly Feature[] = [
  { name: "producer", writes: true, paths: ["records of producers"], cast: () => ({ writers: { producer: produce } }) },
  {
    name: "transactional producer",
    writes: true,
    paths: ["transactions on a shared topic"],
    cast: () => ({ writers: { tx: transact } }),
  },
  {
    name: "raw producers",
    writes: true,
    paths: ["answers of Append", "answers of Send", "refusals by a fence"],
    cast: () => ({ writers: { stream: sendOnStream, raw: appendRaw } }),
  },
  { name: "delays", writes: true, paths: ["jobs with options"], cast: () => ({ writers: { delayer: sendOrdered } }) },
  { name: "reader", paths: ["records of readers"], cast: () => ({ readers: { reader: read } }) },
  {
    name: "consumer group",
    paths: ["records in groups that commit after"],
    cast: (stage) => consumerGroup(stage, "group", "after"),
  },
  {
    name: "commit before",
    paths: ["records in groups that commit before"],
    cast: (stage) => consumerGroup(stage, "hasty", "before"),
  },
  { name: "queue group", paths: ["calls of the group unordered"], cast: unorderedGroup },
  { name: "ordered queue group", paths: ["calls of the group ordered"], cast: orderedGroup },
];
