import { unreachable } from "../../../base/assert.ts";
import { topicNotFound } from "../../../base/refusals.ts";
import { describeIds } from "./ids/describe-ids.ts";
import { answerLastOccurrence } from "./leader/last-occurrence.ts";
import type { QueuePartition } from "./leader/queue-partition.ts";
import { answerDueJobs, answerHasPassed, answerHeldKeys } from "./order/order-requests.ts";
import type { RelativeAnswer, RelativeKind, RelativeRequest } from "./relatives-port.ts";

export async function answerRelative(
  led: QueuePartition,
  request: RelativeRequest,
): Promise<RelativeAnswer<RelativeKind>> {
  if (led.services.view.topic(request.topic)?.topicId !== request.topicId) throw topicNotFound(request.topic);
  switch (request.kind) {
    case "held-keys":
      return await answerHeldKeys(led, request);
    case "has-passed":
      return await answerHasPassed(led, request);
    case "due-jobs":
      return await answerDueJobs(led, request);
    case "last-occurrence":
      return await answerLastOccurrence(led, request);
    case "ids":
      return await describeIds(led, request);
    case "replace":
      await led.intake.replace(request.offsets);
      return null;
    default:
      return unreachable(request);
  }
}
