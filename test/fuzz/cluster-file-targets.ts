/** The parser for the files of `quire apply`. */
import { stateKinds } from "../../src/installed/state-kinds.ts";
import { parseClusterFile } from "../../src/tools/cluster-file/cluster-file.ts";
import type { Target } from "./target.ts";

const FILES = [
  "x-a: &a { retentionMs: 7d }\ntopics:\n  - name: a\n    <<: *a\n",
  "schedules: [{ name: a, topic: b, everyMs: 1s, key: { base64: AA== } }]",
];

export const clusterFileTarget = (name: string, files: readonly string[]): Target => ({
  name,
  valid: () => files.map((text) => Buffer.from(text)),
  parse: (bytes) => parseClusterFile({ path: "cluster.yaml", content: bytes.toString() }, stateKinds),
  refusals: ["INVALID_FIELD"],
  // The YAML library makes several objects for each token, and an error with a stack for each wrong one.
  memoryPerByte: 10_000,
});

export const clusterFileTargets: readonly Target[] = [clusterFileTarget("a cluster file", FILES)];
