import type { WithAuthorship } from "../../base/access/authors.ts";
import type { QueueSettings } from "../../base/queues/queue-settings.ts";
import type { QueueMessage } from "../../wire/generated/messages.ts";
import { queueService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import type { Metadata } from "../connection/metadata.ts";

/** @internal */
export interface QueueConfiguration extends WithAuthorship {
  readonly topic: string;
  readonly group: string;
  readonly settings: Partial<QueueSettings>;
  readonly mustExist?: boolean;
  readonly fromLatest?: boolean;
  readonly shareGroup?: true;
}

/**
 * Creates or changes a queue group.
 *
 * @internal
 */
export async function configureQueue(
  client: Metadata,
  request: QueueConfiguration,
  limits: CallLimits,
): Promise<QueueMessage> {
  return (await client.calls.call(queueService.ConfigureQueue, request, limits)).queue as QueueMessage;
}
