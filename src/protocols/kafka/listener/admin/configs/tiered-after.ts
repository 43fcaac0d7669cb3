import { refuseValue } from "./config-values.ts";

export const ENABLE = "remote.storage.enable";
export const COPY_DISABLE = "remote.log.copy.disable";
export const DELETE_ON_DISABLE = "remote.log.delete.on.disable";

/**
 * Returns Quire's `tiered` after the edits of a request, or undefined if they do not concern it. `false` is Kafka's
 * read-only remote log.
 *
 * @param texts the new values of the edited configurations
 * @throws QuireError INVALID_SETTING like Kafka, so that an AlterConfigs that omits the switch does not stop the
 *   uploads
 */
export function tieredAfter(texts: ReadonlyMap<string, string>, tiered: boolean | undefined): boolean | undefined {
  if (!texts.has(ENABLE) && !texts.has(COPY_DISABLE)) return undefined;
  const isOn = (name: string, present: boolean): boolean =>
    (texts.get(name)?.toLowerCase() ?? String(present)) === "true";
  // A request that only enables the topic resumes its uploads, because the settings do not record which switch has
  // stopped them.
  if (isOn(ENABLE, tiered !== undefined)) return !isOn(COPY_DISABLE, false);
  if (tiered !== true || isOn(DELETE_ON_DISABLE, false)) return false;
  return refuseValue(
    { name: ENABLE, text: "false" },
    `the topic is tiered, so keep it true, and stop the uploads with ${COPY_DISABLE}=true`,
  );
}
