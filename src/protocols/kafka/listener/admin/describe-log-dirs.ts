import { maySee } from "../../../../base/call-context.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import type { DescribeLogDirsRequest, DescribeLogDirsResponse } from "../../protocol/generated/describe-log-dirs.ts";
import type { KafkaCall, KafkaEdge } from "../server/api.ts";
import { flatMapAll } from "./admin-steps.ts";

/** A broker has one log directory, its data folder. */
export async function describeLogDirs(
  edge: KafkaEdge,
  request: DescribeLogDirsRequest,
  call: KafkaCall,
): Promise<DescribeLogDirsResponse> {
  if (!(await call.may("describe", "cluster", ""))) return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED };
  const { view } = edge.routing;
  const report = (await edge.statistics.cluster()).snapshot.brokers.find(
    ({ info }) => info.nodeId === view.self,
  )?.report;
  const asked = request.topics && new Map(request.topics.map(({ topic, partitions }) => [topic, new Set(partitions)]));
  const topics = await flatMapAll(call, view.topics(), ({ name, assignments }) => {
    if (asked?.has(name) === false || !maySee(call, "topic", name)) return [];
    const partitions = assignments.flatMap(({ partition, replicaSetId }) => {
      const partitionSize = asked?.get(name)?.has(partition) === false ? undefined : edge.logBytesOf(replicaSetId);
      return partitionSize === undefined ? [] : { partitionIndex: partition, partitionSize };
    });
    return partitions.length === 0 ? [] : [{ name, partitions }];
  });
  return {
    results: [
      { logDir: edge.settings.dataFolder, topics, totalBytes: report?.diskBytes, usableBytes: report?.diskFreeBytes },
    ],
  };
}
