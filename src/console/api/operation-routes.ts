import { limits } from "../../base/limits.ts";
import type { PartitionTarget } from "../../client/index.ts";
import { type Fields, given } from "./fields.ts";
import { changeRoute, type Route, readRoute } from "./routes.ts";

const LISTED_MOVES_MAX = 20;

const successorOf = (fields: Fields) => ({
  successor: fields.required("successor", fields.wholeNumber("successor", { min: 1 })),
});

const movesOf = (fields: Fields): PartitionTarget[] =>
  fields
    .required("moves", fields.objects("moves", limits.movesPerPlan, ["topic", "topicId", "partition", "target"]))
    .map((move) => ({
      topic: move.requiredText("topic"),
      ...given({ topicId: move.text("topicId") }),
      partition: move.required("partition", move.wholeNumber("partition")),
      // The client checks the node ids.
      target: move.required("target", move.list("target", limits.nodeIdMax)) as readonly number[],
    }));

/** The requests that upgrade the cluster, drain and replace brokers, and move partitions. */
export const operationRoutes: readonly Route[] = [
  changeRoute("/cluster/upgrade", [], async (quire) => ({ level: await quire.raiseFeatureLevel() })),
  { kind: "read", path: "/cluster/rebalance-plan", run: (quire) => quire.admin.planRebalance() },
  { kind: "read", path: "/moves", run: (quire) => quire.admin.moves({ limit: LISTED_MOVES_MAX }) },
  changeRoute("/moves", ["moves"], (quire, fields) => quire.admin.startMoves(movesOf(fields))),
  changeRoute("/brokers/:nodeId/drain", [], (quire, _, { nodeId }) => quire.admin.drainBroker(nodeId)),
  changeRoute("/brokers/:nodeId/resume", [], (quire, _, { nodeId }) => quire.admin.resumeBroker(nodeId)),
  readRoute("/brokers/:nodeId/replace-plan", ["successor"], (quire, fields, { nodeId }) =>
    quire.admin.planRemoval(nodeId, successorOf(fields)),
  ),
  changeRoute("/brokers/:nodeId/replace", ["successor"], (quire, fields, { nodeId }) =>
    quire.admin.removeBroker(nodeId, successorOf(fields)),
  ),
];
