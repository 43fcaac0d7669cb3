import type { CallContext } from "../base/call-context.js";
import { metadataBehind } from "../base/refusals.js";
import type { TopicInfo } from "../cluster/view.js";
import { awaitView } from "./await-view.js";
import { askVersion } from "./operations/ask-controller.js";
import type { TopicVersion } from "./operations/controller-request.js";
import type { Routing } from "./routing.js";
import { findTopic } from "./topics.js";

/** Like `findTopic`, after `catchUpWithTopic`. It always asks the controller, so it is only for administrative requests. */
export async function newestTopic(routing: Routing, name: string, context: CallContext): Promise<TopicInfo> {
  await catchUpWithTopic(routing, name, context);
  return await findTopic(routing, name, context);
}

/**
 * Waits until this broker's cluster view shows the acknowledged changes of a topic's partitions, settings and queue groups. Leaves the view as it is if the
 * controller is unknown or does not answer in time, and below feature level 6.
 *
 * @throws QuireError NOT_READY if the view does not catch up in time
 */
export async function catchUpWithTopic(routing: Routing, name: string, context: CallContext): Promise<void> {
  const { view } = routing;
  const { newest, remainingMs } = await askVersion(routing, { kind: "topic-version", name }, context);
  const isCurrent = (): boolean => newest == null || showsVersion(routing, name, newest);
  if (!isCurrent()) await awaitView(routing, remainingMs(), context.signal, isCurrent);
  if (!isCurrent()) throw metadataBehind(view.self, name);
}

function showsVersion({ view, queues }: Routing, name: string, { topicId, version, queuesVersion }: TopicVersion): boolean {
  const shown = view.topic(name);
  return shown?.topicId === topicId && shown.version >= version && queues.view.version >= queuesVersion;
}
