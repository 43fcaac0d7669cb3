/** The requests of Kafka's consumer protocol (KIP-848). `state/groups/consumer/README.md` explains the protocol. */
import { QuireError } from "../../../../base/errors.ts";
import { ErrorCode } from "../../protocol/error-codes.ts";
import { ConsumerGroupDescribe, type DescribedGroup } from "../../protocol/generated/consumer-group-describe.ts";
import { ConsumerGroupHeartbeat } from "../../protocol/generated/consumer-group-heartbeat.ts";
import { type KafkaEdge, type ServedApi, serve } from "../server/api.ts";
import { authorizedOperations } from "../server/authorized-operations.ts";
import { toErrorCode } from "../server/to-error-code.ts";
import { describeGroup } from "./describe-api.ts";
import { answerHeartbeat } from "./heartbeat-api.ts";
import { TopicPatterns } from "./topic-patterns.ts";

export function consumerGroupApis(edge: KafkaEdge): ServedApi[] {
  const { routing } = edge;
  const patterns = new TopicPatterns();
  return [
    serve(ConsumerGroupHeartbeat, (request, call) => answerHeartbeat(routing, patterns, request, call).catch(failure)),
    serve(ConsumerGroupDescribe, async ({ groupIds, includeAuthorizedOperations }, call) => {
      const groups: DescribedGroup[] = [];
      // A repeated id would multiply the size of the response.
      for (const groupId of new Set(groupIds)) {
        const group: DescribedGroup = await describeGroup(routing, groupId, call).catch((thrown: unknown) => ({
          groupId,
          ...failure(thrown),
        }));
        const isIncluded = includeAuthorizedOperations && group.errorCode === undefined;
        groups.push(
          isIncluded ? { ...group, authorizedOperations: authorizedOperations(call, "group", groupId) } : group,
        );
      }
      return { groups };
    }),
  ];
}

function failure(thrown: unknown): { errorCode: number; errorMessage: string } {
  if (!(thrown instanceof QuireError)) throw thrown;
  // The topic of the coordinators is missing until a client has asked for a coordinator.
  return {
    errorCode: thrown.reason === "TOPIC_NOT_FOUND" ? ErrorCode.NOT_COORDINATOR : toErrorCode(thrown, "group"),
    errorMessage: thrown.message,
  };
}
