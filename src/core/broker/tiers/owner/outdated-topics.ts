import { QuireError } from "../../../../base/errors.ts";
import { namesIn } from "../objects/list-names.ts";
import { type ObjectName, parseName } from "../objects/object-names.ts";
import type { OwnerServices } from "./claims.ts";

const NAMES_SHOWN_MAX = 20;

/** Whether another cluster, or a copy of this one, wrote an object after this one had lost the store. */
export const isOfSuccessor = ({ generation, clusterId }: ObjectName, { metadata, formerIds }: OwnerServices): boolean =>
  generation > (metadata.notes().claim?.generation ?? 0) && !formerIds.includes(clusterId);

/**
 * Refuses a takeover while another cluster has continued a writable topic of this one. The topic's next manifests would
 * hide the newer history, and its deletion would purge it. Returns whether the store has any writable topic of this
 * cluster.
 *
 * @throws QuireError PRECONDITION_FAILED, STORE_UNAVAILABLE
 */
export async function refuseOutdatedTopics(services: OwnerServices): Promise<boolean> {
  const published = new Set<string>();
  const continued = new Set<string>();
  for (const path of await namesIn(services.store, "manifests")) {
    const [topicId = "", , name = ""] = path.split("/");
    const named = parseName(name);
    published.add(topicId);
    if (named !== undefined && isOfSuccessor(named, services)) continued.add(topicId);
  }
  const own = services.view.topics().filter(({ topicId, isReadOnly }) => !isReadOnly && published.has(topicId));
  const names = own.flatMap(({ topicId, name }) => (continued.has(topicId) ? name : [])).sort();
  if (names.length === 0) return own.length > 0;
  const shown =
    names.slice(0, NAMES_SHOWN_MAX).join(", ") +
    (names.length > NAMES_SHOWN_MAX ? ` and ${names.length - NAMES_SHOWN_MAX} more` : "");
  const remedy =
    "save the records that only this cluster has, delete these topics here, which leaves the store unchanged, " +
    "and take it over again";
  throw new QuireError(
    "PRECONDITION_FAILED",
    `another cluster has continued topics in the store that are outdated here: ${shown}; ${remedy}`,
  );
}
