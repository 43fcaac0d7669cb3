/** The manual's tables of the settings of brokers, topics and queue groups. */
import { settings } from "../../src/node/settings.ts";
import type { Shape } from "../../src/tools/cluster-file/format/shapes.ts";
import { queueGroups } from "../../src/tools/cluster-file/sections/queue-groups.ts";
import { topics } from "../../src/tools/cluster-file/sections/topics.ts";
import { code, type Page, page, table } from "./page.ts";

/** The part of JSON Schema that the shapes of a cluster file use. */
interface Schema {
  readonly description?: string;
  readonly type?: string | readonly string[];
  readonly enum?: readonly string[];
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
}

const VALUES_BY_TYPE: Readonly<Record<string, string>> = { boolean: "true | false", string: "text", object: "map" };

/** Nested settings get dotted names. The required properties identify the object, and are not settings. */
function rowsOf({ properties = {}, required = [] }: Schema, prefix = ""): string[][] {
  return Object.entries(properties).flatMap(([name, schema]) => {
    if (required.includes(name)) return [];
    if (schema.properties !== undefined) return rowsOf(schema, `${prefix}${name}.`);
    // The description of a quantity ends with its range, as in "Use a whole number: 1 to 7."
    const [, meaning = "", range] = /^(.*?)(?: Use a [^:]+: (.+)\.)?$/.exec(schema.description ?? "") ?? [];
    const values = range ?? schema.enum?.join(" | ") ?? VALUES_BY_TYPE[String(schema.type)] ?? "number";
    return [[code(prefix + name), meaning, values]];
  });
}

const shapeTable = ({ schema }: Shape<unknown>): string => table(["Setting", "Meaning", "Values"], rowsOf(schema));

/** Returns one table for each section, such as `tls`, after that of the settings without a section. */
function brokerTables(): string[] {
  const sections = new Map<string, string[][]>();
  for (const [name, setting] of Object.entries(settings)) {
    const heading = name.includes(".") ? name.slice(0, name.indexOf(".")) : "General";
    const row = [code(name), setting.doc, setting.accepts, setting.show(setting.default) || "–"];
    sections.getOrInsert(heading, []).push(row);
  }
  return [...sections].flatMap(([heading, rows]) => [
    `### ${heading}`,
    table(["Setting", "Meaning", "Values", "Default"], rows),
  ]);
}

export const settingsPage = (): Page =>
  page({ path: "docs/reference/settings.md", title: "Settings" }, [
    "This page lists the settings of [brokers](#broker-settings), [topics](#topic-settings) and " +
      "[queue groups](#queue-group-settings).",
    "## Broker settings",
    "A setting comes from a flag, an environment variable, or a YAML or JSON file (`--config FILE` or " +
      "`QUIRE_CONFIG`), in that order of precedence. For example, `produce.batchBytesMax` in the file is " +
      "`--produce-batch-bytes-max` as a flag and `QUIRE_PRODUCE_BATCH_BYTES_MAX` as a variable. Misspelt or " +
      "contradictory settings are refused, as are files larger than 256 KiB. `quire config` shows each value and " +
      "its source.",
    ...brokerTables(),
    "## Topic settings",
    "These are the names in a [cluster file](docs/operate/cluster-file.md). Except for `kafkaConfigs`, the " +
      "TypeScript client uses the same names. `quire topic update --help` lists the corresponding flags. A new " +
      "topic takes its defaults from the brokers' " +
      "[`topics` settings](#topics); `quire topic describe` shows the current values.",
    shapeTable(topics.shape),
    "## Queue group settings",
    "`quire queue update --help` lists the corresponding flags, and `quire queue describe` shows the current " +
      "values. The [jobs guide](docs/build/jobs.md) explains their effects.",
    shapeTable(queueGroups.shape),
  ]);
