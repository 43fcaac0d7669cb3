/** The engine of `quire restore --attach`. The controller reads the store, so this needs no access to it. */
import { QuireError } from "../../base/errors.ts";
import type { AttachRequest, AttachResult, StoreContents } from "../../base/topics/stored-topics.ts";
import type { Quire } from "../../client/index.ts";
import { namePatterns } from "./name-patterns.ts";
import type { RestoreChoices } from "./restore-plan.ts";

/** Topics are chosen and renamed by name or by id. */
export interface AttachChoices
  extends Pick<RestoreChoices, "topics" | "renames" | "replicasMax">,
    Pick<AttachRequest, "retention"> {
  readonly takesOver: boolean;
}

export interface AttachReport extends Pick<StoreContents, "ownerClusterId" | "isOwned"> {
  readonly readOnly: boolean;
  readonly topics: readonly (AttachResult & { readonly topicId: string })[];
  readonly warnings: readonly string[];
}

/** Every step can be repeated. Run it with `validateOnly` first, so that a wrong choice causes no takeover. */
export async function attachStore(
  quire: Quire,
  choices: AttachChoices,
  { validateOnly }: { readonly validateOnly: boolean },
): Promise<AttachReport> {
  const calls = await quire.storeCalls();
  if (choices.takesOver && !validateOnly) await calls.takeOver();
  const { ownerClusterId, isOwned, topics: stored } = await calls.describe();
  const readOnly = !isOwned && !choices.takesOver;
  const { chosen, warnings } = choose(stored, choices);
  const topics: AttachReport["topics"][number][] = [];
  for (const { topicId, name } of chosen) {
    const result = await calls.attach({
      topicId,
      name,
      replicasMax: choices.replicasMax ?? 0,
      ...choices.retention,
      readOnly,
      validateOnly,
    });
    topics.push({ topicId, ...result });
    if (result.wasPresent && Object.keys(choices.retention ?? {}).length > 0)
      warnings.push(`${result.name} is present, and keeps its retention; quire topic update changes it`);
    for (const { partition, warning } of result.partitions)
      if (warning !== "" && !result.wasPresent) warnings.push(`${result.name}/${partition}: ${warning}`);
  }
  return { ownerClusterId, isOwned, readOnly, topics: topics.sort((a, b) => (a.name < b.name ? -1 : 1)), warnings };
}

/**
 * Of several topics with one name, the newest is chosen. The others were deleted or left out, but still have their
 * objects.
 */
function choose(stored: StoreContents["topics"], { topics, renames }: AttachChoices) {
  const known = stored.flatMap(({ name, topicId }) => [name, topicId]);
  const patterns = namePatterns(topics);
  patterns.checkAllMatch(known, "the store");
  const matching = stored
    .filter(({ name, topicId }) => patterns.matches(name) || topics.includes(topicId))
    .sort((a, b) => b.createdMs - a.createdMs);
  const unknown = renames
    .keys()
    .find((from) => !matching.some(({ name, topicId }) => from === name || from === topicId));
  if (unknown !== undefined)
    throw new QuireError(
      "INVALID_FIELD",
      `--rename names ${unknown}, which is not among the chosen topics; check --rename and --topic`,
    );
  const chosen = new Map<string, { readonly topicId: string; readonly name: string }>();
  const warnings: string[] = [];
  for (const { topicId, name } of matching) {
    const renamed = renames.get(topicId) ?? renames.get(name);
    if (name === "")
      warnings.push(
        `the topic with the id ${topicId} is left out, because its manifests are damaged or cannot be read; ` +
          "its objects stay in the store, so check them and attach again",
      );
    else if (chosen.has(renamed ?? name))
      warnings.push(`an older topic ${name} is left out; to attach it too, add --rename ${topicId}=NEW`);
    else chosen.set(renamed ?? name, { topicId, name: renamed ?? "" });
  }
  return { chosen: [...chosen.values()], warnings };
}
