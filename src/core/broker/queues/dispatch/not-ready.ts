import { QuireError } from "../../../../base/errors.ts";
import { describeQueueGroup } from "../../../../base/queues/served-queue.ts";
import type { Dispatcher } from "./dispatcher.ts";

export const notReady = ({ group, partition: { topic, partition } }: Dispatcher, problem: string): QuireError =>
  new QuireError(
    "NOT_READY",
    `${describeQueueGroup(group.info)} in ${topic}/${partition} ${problem}; try again in a moment`,
    {
      details: { topic, partition, group: group.info.name },
      retryAfterMs: 20,
    },
  );
