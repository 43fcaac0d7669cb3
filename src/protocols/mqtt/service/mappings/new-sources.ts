import type { CallContext } from "../../../../base/call-context.ts";
import { QuireError } from "../../../../base/errors.ts";
import { listOffsets } from "../../../../server/routing/list-offsets.ts";
import type { SourceTopic } from "../../state/mappings/mqtt-info.ts";
import { mqttOf } from "../../state/mappings/mqtt-mappings.ts";
import type { MqttRouting } from "../mqtt-routing.ts";

/**
 * Returns the present ends of those named topics that exist and are no sources yet. A new source begins at this end,
 * which is read just before the change is proposed. No broker has stored a message there by then.
 *
 * @throws QuireError if a leader does not answer
 */
export function newSources(
  routing: MqttRouting,
  names: readonly string[],
  context: CallContext,
): Promise<SourceTopic[]> {
  const { view } = routing;
  const topics = [...new Set(names)]
    .filter((name) => !mqttOf(view).topics.some(({ topic }) => topic === name))
    .flatMap((name) => view.topic(name) ?? []);
  return Promise.all(
    topics.map(async ({ name: topic, topicId, assignments }) => {
      const queries = assignments.map(({ partition }) => ({ topic, partition, position: { kind: "latest" } as const }));
      const firstOffsets = (await listOffsets(routing, queries, context)).map((end) => {
        if (end instanceof QuireError) throw end;
        return end.offset;
      });
      return { topic, topicId, firstOffsets };
    }),
  );
}
