import { countdown, ownCall } from "../../base/call-context.ts";
import { ANY_SOURCE, sourceMarks } from "../../base/topics/source-topics.ts";
import type { Routing } from "./routing.ts";
import { updateTopic } from "./topics.ts";

const UPDATE_MS = 10_000;

/** By topic and source, so that a burst of failed messages causes one change of the metadata. */
const updates = new WeakMap<Routing["view"], Map<string, Promise<unknown>>>();

/**
 * Marks a topic with a source of its messages, unless that is known. Call it before the first of them is written. Like
 * a change of the rules, it waits briefly for all brokers, which then end the streams of denied users.
 *
 * @throws QuireError the errors of `updateTopic`
 */
export async function noteSource(routing: Routing, topic: string, source: string): Promise<void> {
  const { view, clock } = routing;
  const known = view.access.sources.of(topic);
  if (source === topic || known.includes(source) || known.includes(ANY_SOURCE)) return;
  const running = updates.get(view) ?? new Map<string, Promise<unknown>>();
  updates.set(view, running);
  const key = `${topic} ${source}`;
  if (!running.has(key)) {
    // The source may be deleted before its own sources.
    const sources = [source, ...view.access.sources.of(source)];
    const settings = { kafkaConfigs: sourceMarks(view.topic(topic)?.settings.kafkaConfigs, sources) };
    const update = updateTopic(routing, topic, { settings }, ownCall(countdown(clock, UPDATE_MS)));
    running.set(
      key,
      update.finally(() => running.delete(key)),
    );
  }
  await running.get(key);
}
