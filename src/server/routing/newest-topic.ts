import { type CallContext, countdown } from "../../base/call-context.ts";
import { QuireError, toQuireError } from "../../base/errors.ts";
import { metadataBehind } from "../../base/refusals.ts";
import type { TopicInfo } from "../../core/cluster/view.ts";
import { awaitView } from "./await-view.ts";
import { askVersion, CATCH_UP_MS_MAX } from "./operations/ask-version.ts";
import type { TopicVersion } from "./operations/controller-calls.ts";
import type { Routing } from "./routing.ts";
import { findTopic } from "./topics.ts";

/**
 * Like `findTopic`, after `catchUpWithTopic`. It always asks the controller, so it is only for administrative requests.
 */
export async function newestTopic(routing: Routing, name: string, context: CallContext): Promise<TopicInfo> {
  await catchUpWithTopic(routing, name, context);
  return await findTopic(routing, name, context);
}

/**
 * Waits until this broker's cluster view shows the acknowledged changes of a topic's partitions, settings and queue
 * groups. Leaves the view as it is if the controller is unknown or does not answer in time.
 *
 * @throws QuireError NOT_READY if the view does not catch up in time
 */
export async function catchUpWithTopic(routing: Routing, name: string, context: CallContext): Promise<void> {
  const { view } = routing;
  const { newest, remainingMs } = await askVersion(routing, routing.controllerCalls.topicVersion, name, context);
  const isCurrent = (): boolean => newest == null || showsVersion(routing, name, newest);
  if (!isCurrent()) await awaitView(routing, remainingMs(), context.signal, isCurrent);
  if (!isCurrent()) throw metadataBehind(view.self, name);
}

/**
 * Like `catchUpWithTopic`, but needs the answer of a controller that a quorum has just confirmed.
 *
 * @throws QuireError NOT_READY
 */
export async function confirmTopic(routing: Routing, name: string, context: CallContext): Promise<void> {
  const { view, clock } = routing;
  const remainingMs = countdown(clock, Math.min(CATCH_UP_MS_MAX, context.remainingMs() * 0.5));
  const newest = await routing.controllerCalls
    .topicVersion({ name, confirmed: true }, { ...context, remainingMs })
    .catch((thrown: unknown) => {
      const cause = toQuireError(thrown);
      throw new QuireError(
        "NOT_READY",
        `broker ${view.self} cannot confirm the partitions of topic ${name} with a controller: ${cause.message}`,
        { cause },
      );
    });
  const isCurrent = (): boolean =>
    newest === null ? view.topic(name) === undefined : showsVersion(routing, name, newest);
  if (!isCurrent()) await awaitView(routing, remainingMs(), context.signal, isCurrent);
  if (!isCurrent()) throw metadataBehind(view.self, name);
}

function showsVersion(
  { view, queues }: Routing,
  name: string,
  { topicId, version, queuesVersion }: TopicVersion,
): boolean {
  const shown = view.topic(name);
  return shown?.topicId === topicId && shown.version >= version && queues.view.version >= queuesVersion;
}
