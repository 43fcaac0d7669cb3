/** Clusters that use one store after each other. */

import type { CreateTopicOptions, Topic } from "../../../src/client/index.ts";
import { type AttachChoices, attachStore } from "../../../src/tools/backup/attach-store.ts";
import { MemoryTierStore } from "../../support/memory-tier-store.ts";
import { onTierStage, type TierStage } from "./tier-stage.ts";

export type Script = (stage: TierStage) => Promise<void>;
const flags = { "tiering-upload-after-ms": "100ms", "retention-check-ms": "200ms" };

/** Returns the store of a cluster that is lost at the end of `script`. */
export async function lostAfter(
  script: Script,
  topic: CreateTopicOptions = {},
  store = new MemoryTierStore(),
  listeners: readonly string[] = [],
): Promise<MemoryTierStore> {
  await onTierStage(script, topic, { store, flags, listeners });
  store.faultOf = () => undefined;
  return store;
}

/** Runs another cluster, without topics. */
export const successor = (store: MemoryTierStore, script: Script, seed = 2, listeners: readonly string[] = []) =>
  onTierStage((stage) => stage.topic.delete().then(() => script(stage)), {}, { store, flags, listeners, seed });

export const attach = ({ quire }: TierStage, choices: Partial<AttachChoices> = {}, validateOnly = false) =>
  attachStore(
    quire,
    { topics: [], renames: new Map(), replicasMax: undefined, takesOver: true, ...choices },
    { validateOnly },
  );

export async function valuesOf(topic: Topic<number>): Promise<number[]> {
  const values: number[] = [];
  for await (const { value } of topic.read({ to: "latest" })) values.push(value);
  return values;
}

/** Makes an object of each value. */
export async function upload({ topic, uploaded }: TierStage, values: readonly number[]): Promise<void> {
  for (const value of values) await topic.send(value, { key: String(value % 10), partition: 0 }).then(uploaded);
}
