import { unreachable } from "../../../base/assert.js";
import { topicNotFound } from "../../../base/refusals.js";
import { describeIds } from "./ids/describe-ids.js";
import { answerLastOccurrence } from "./leader/last-occurrence.js";
import type { QueuePartition } from "./leader/queue-partition.js";
import { answerDueJobs, answerHasPassed, answerHeldKeys } from "./order/order-requests.js";
import type { RelativeAnswer, RelativeKind, RelativeRequest } from "./relatives-port.js";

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
