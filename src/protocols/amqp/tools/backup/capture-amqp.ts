/**
 * Reads the AMQP objects for a backup. A queue and its bindings are kept with its topic, so that choosing topics also
 * chooses queues.
 */

import { authorshipIn } from "../../../../base/access/authors.ts";
import type { CapturedPart, PartRun } from "../../../../tools/backup/backup-part.ts";
import type { CapturedTopic } from "../../../../tools/backup/capture.ts";
import type { TopicBackup } from "../../../../tools/backup/manifest.ts";
import { keyOfName } from "../../model/descriptions.ts";
import { pack } from "../../model/packed.ts";
import { detailsIn, hasDetails } from "../../model/vhost-details.ts";
import type { AmqpBackup, AmqpQueueBackup } from "./saved-amqp.ts";

/** A backup of chosen topics has only the virtual hosts of their queues. */
export async function captureAmqp(
  { quire, isWhole }: PartRun,
  topics: readonly CapturedTopic[],
): Promise<CapturedPart | undefined> {
  const lists = await quire.amqp().storedObjects({ withAuthors: true });
  const bindings = Map.groupBy(lists.binding, ({ vhost, destination: name, destinationType }) =>
    destinationType === "queue" ? keyOfName({ vhost, name }) : "",
  );
  const byTopic = Map.groupBy(lists.queue, ({ topic }) => topic);
  const queues = new Map<string, AmqpQueueBackup[]>();
  const warnings: string[] = [];
  for (const { description, queues: groups } of topics) {
    // A queue that was declared after the capture has no group in it.
    const own = (byTopic.get(description.name) ?? []).filter(
      ({ group }) => group === undefined || groups.some((each) => each.group === group),
    );
    const saved = own.map(
      ({ vhost, name, durable, autoDelete, arguments: table, group, ownsTopic, policy, ttls, authorship }) => ({
        ...pack({ vhost, name, durable, arguments: table }),
        ...(autoDelete && { autoDelete }),
        ...authorshipIn({ authorship }),
        ...(ttls.length > 0 && { ttls }),
        group,
        ownsTopic,
        policy,
        bindings: (bindings.get(keyOfName({ vhost, name })) ?? []).map(pack),
      }),
    );
    if (saved.length > 0) queues.set(description.name, saved);
    if (description.amqpQueue === undefined || own.some(({ ownsTopic }) => ownsTopic)) continue;
    warnings.push(
      `topic ${description.name} is saved without its AMQP queue, which was deleted meanwhile, ` +
        "or which the user may not describe",
    );
  }
  const used = new Set([...queues.values()].flat().map(({ vhost }) => vhost));
  const isChosen = ({ vhost }: { readonly vhost: string }): boolean => isWhole || used.has(vhost);
  const defaultQueueTypes = lists.vhost.flatMap(({ name, defaultQueueType: type }) =>
    type !== undefined && isChosen({ vhost: name }) ? [[name, type] as const] : [],
  );
  const details = lists.vhost.flatMap((vhost) =>
    hasDetails(vhost) && isChosen({ vhost: vhost.name }) ? [[vhost.name, detailsIn(vhost)] as const] : [],
  );
  const objects: AmqpBackup = {
    vhosts: lists.vhost.flatMap(({ name }) => (isChosen({ vhost: name }) ? name : [])),
    ...(defaultQueueTypes.length > 0 && { defaultQueueTypes }),
    ...(details.length > 0 && { details }),
    policies: lists.policy.filter(isChosen),
    exchanges: lists.exchange
      .filter(isChosen)
      .map(({ vhost, name, type, durable, autoDelete, internal, arguments: table, authorship }) => ({
        ...pack({ vhost, name, type, durable, autoDelete, internal, arguments: table }),
        ...authorshipIn({ authorship }),
      })),
    bindings: (bindings.get("") ?? []).filter(isChosen).map(pack),
  };
  // The protocol of the backup carries only UTF-8.
  if (JSON.stringify([objects, [...queues.values()]]).includes("\uFFFD"))
    warnings.push("an AMQP name or routing key may not be UTF-8, and is then saved with changes");
  const isEmpty =
    queues.size +
      defaultQueueTypes.length +
      details.length +
      objects.policies.length +
      objects.exchanges.length +
      objects.bindings.length ===
      0 && objects.vhosts.every((name) => name === "/");
  const withQueues = (topic: TopicBackup): TopicBackup =>
    queues.has(topic.name) ? { ...topic, amqpQueues: queues.get(topic.name) } : topic;
  return {
    addTo: (manifest) => (isEmpty ? manifest : { ...manifest, topics: manifest.topics.map(withQueues), amqp: objects }),
    warnings,
  };
}
