/**
 * The topic of the schema registry. A version's number depends on all earlier records, so the calls that would remove
 * some are refused for every user. Sending stays, because clients register schemas that way. Deleting the whole topic
 * stays, because it is the only way to remove schemas.
 */
import { QuireError } from "../errors.ts";
import { type RetentionSettings, shortensRetention } from "./cleanup.ts";

export const SCHEMAS_TOPIC = "quire.schemas";

interface Settings extends RetentionSettings {
  readonly cleanup?: string | undefined;
  readonly flush?: string | undefined;
}

const refusal = (cause: string): QuireError =>
  new QuireError(
    "PRECONDITION_FAILED",
    `topic ${SCHEMAS_TOPIC} holds the schemas, which ${cause} could make unreadable; ` +
      `to remove them all, run: quire topic delete ${SCHEMAS_TOPIC}`,
  );

/**
 * Only changes for the worse count, so that a topic with such a setting can be repaired.
 *
 * @throws QuireError PRECONDITION_FAILED
 */
export function checkSchemasChange(
  topic: { readonly name: string; readonly settings: Settings },
  change: Settings = {},
): void {
  if (topic.name !== SCHEMAS_TOPIC) return;
  const { cleanup = "delete", flush } = change;
  if (shortensRetention(topic.settings, change)) throw refusal("a limit on retention");
  if (cleanup !== "delete" && cleanup !== topic.settings.cleanup) throw refusal(`the cleanup ${cleanup}`);
  if (flush === "interval" && flush !== topic.settings.flush) throw refusal("the flush interval");
}

/** @throws QuireError PRECONDITION_FAILED */
export function checkSchemasTrim(topic: string, before: number): void {
  if (topic === SCHEMAS_TOPIC && before > 0) throw refusal("a trim");
}
