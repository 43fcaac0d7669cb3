import { limits } from "../../base/limits.ts";
import { type Compatibility, QuireError, type SchemaSource } from "../../client/index.ts";
import { Fields } from "./fields.ts";
import { listRoute } from "./list-route.ts";
import type { SchemaAnswer } from "./messages.ts";
import { changeRoute, type Route } from "./routes.ts";

const SOURCE_FIELDS = ["subject", "format", "definition", "message"];
const COMPATIBILITIES: readonly Compatibility[] = ["backward", "forward", "full", "none"];

function sourceOf(fields: Fields): SchemaSource {
  const format = fields.required("format", fields.oneOf("format", ["json-schema", "protobuf"] as const));
  const definition = fields.requiredText("definition");
  return format === "protobuf"
    ? { format, definition, message: fields.text("message") || undefined }
    : { format, definition };
}

/** The requests of the pages for schemas. */
export const schemaRoutes: readonly Route[] = [
  listRoute(
    "/schemas",
    (quire) => quire.schemas().subjects(),
    ({ subject }) => [subject],
  ),
  {
    kind: "read",
    path: "/schema",
    memoryBytes: limits.responseBytes,
    async run(quire, { query }): Promise<SchemaAnswer> {
      const fields = Fields.ofQuery(query, ["subject", "version"]);
      const schema = await quire
        .schemas()
        .get(fields.requiredText("subject"), { version: fields.wholeNumber("version", { min: 1 }) });
      const latest = (await quire.schemas().subjects()).find(({ subject }) => subject === schema.subject);
      if (latest === undefined)
        throw new QuireError("SCHEMA_NOT_FOUND", `subject ${schema.subject} was deleted with its topic`);
      return { ...schema, compatibility: latest.compatibility, latestVersion: latest.version };
    },
  },
  changeRoute("/schemas", SOURCE_FIELDS, (quire, fields) =>
    quire.schemas().register(fields.requiredText("subject"), sourceOf(fields)),
  ),
  // A check changes nothing, but a definition does not fit into a query.
  changeRoute("/schemas/check", SOURCE_FIELDS, (quire, fields) =>
    quire.schemas().check(fields.requiredText("subject"), sourceOf(fields)),
  ),
  changeRoute("/schemas/update", ["subject", "compatibility"], (quire, fields) =>
    quire
      .schemas()
      .setCompatibility(
        fields.requiredText("subject"),
        fields.required("compatibility", fields.oneOf("compatibility", COMPATIBILITIES)),
      ),
  ),
];
