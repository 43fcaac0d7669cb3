/** Creates the copy of a topic, and keeps its partitions and settings like those of the source. */

import { QuireError } from "../../base/errors.ts";
import { plural } from "../../base/text/format.ts";
import { growthSteps, lacksFences } from "../../base/topics/growth-steps.ts";
import { isTieringRefused, withActiveTiering, withoutTiering } from "../../base/topics/tiering.ts";
import type { Topic, TopicDescription, TopicSettings } from "../../client/index.ts";
import { at, hasReason, type MirrorContext } from "./mirror-context.ts";
import type { SourceTopic } from "./mirror-source.ts";

export const NOT_TIERED = "the target has no object store, so the copy keeps the whole history on its disks";

/**
 * Refuses a target topic that lacks the fences of its source. A topic that has the children already cannot get their
 * fences. @throws QuireError NOT_A_COPY while it is empty
 */
export async function checkPrepared(
  { target }: MirrorContext,
  source: SourceTopic,
  copy: TopicDescription,
): Promise<void> {
  if (!lacksFences(copy, source)) return;
  if ([...(await at("target", target.topic(copy.name).offsets("latest"))).values()].some((end) => end > 0)) return;
  throw new QuireError(
    "NOT_A_COPY",
    `${copy.name} has partitions in the target that the source got with fences; delete it in the target, or create it ` +
      `with ${plural(growthSteps(source)[0].partitions, "partition")}, and the mirror adds the others`,
  );
}

/** Creates the copy. It is tiered like the source if the target has a store. */
export async function createCopy(
  context: MirrorContext,
  source: SourceTopic,
  copy: Topic<unknown>,
): Promise<TopicDescription> {
  try {
    return await createReplicated(context, { ...source, settings: withActiveTiering(source.settings) }, copy);
  } catch (thrown) {
    if (!isTieringRefused(source.settings, thrown)) throw thrown;
  }
  const created = await createReplicated(context, { ...source, settings: withoutTiering(source.settings) }, copy);
  context.findings.notice(source.name, NOT_TIERED);
  return created;
}

/**
 * Creates the copy with the replicas and quorums of the source, or with the defaults of a target that has too few
 * brokers for them.
 */
async function createReplicated(
  context: MirrorContext,
  source: SourceTopic,
  copy: Topic<unknown>,
): Promise<TopicDescription> {
  const { findings } = context;
  const [{ partitions }] = growthSteps(source);
  const { settings, replicas, writeQuorum, readQuorum } = source;
  const options = { partitions, settings, ifNotExists: true };
  const quorums = writeQuorum === undefined || readQuorum === undefined ? {} : { writeQuorum, readQuorum };
  try {
    return await at("target", copy.create({ ...options, replicas, ...quorums }));
  } catch (thrown) {
    if (!hasReason(thrown, "NOT_ENOUGH_BROKERS")) throw thrown;
  }
  const created = await at("target", copy.create(options));
  findings.notice(
    source.name,
    `the target has too few brokers for ${replicas} replicas, so the copy has ${created.replicas}`,
  );
  return created;
}

/** Returns the settings of the source that the copy does not have. Undefined if there are none. */
export function changedSettings(source: TopicSettings, copy: TopicSettings): TopicSettings | undefined {
  const wanted = {
    // A source omits the default of this setting.
    ...(copy.timestampType !== undefined && { timestampType: "create" }),
    ...withActiveTiering(source),
    ...(source.tiered === false && copy.tiered === true && { tiered: false }),
  };
  const changed = Object.entries(wanted).filter(([name, value]) => copy[name as keyof TopicSettings] !== value);
  return changed.length === 0 ? undefined : Object.fromEntries(changed);
}
