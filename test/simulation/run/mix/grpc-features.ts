/** The gRPC clients of the shared topic. */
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
    writes: true,
    paths: ["records of producers"],
    cast: () => ({ writers: { producer: produce } }),
  },
  {
    name: "transactional producer",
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
  {
    name: "ordered queue group",
    paths: ["calls of the group ordered"],
    cast: orderedGroup,
  },
];
