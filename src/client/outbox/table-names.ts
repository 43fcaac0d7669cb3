import { refuse } from "../options/option-checks.ts";

/** The names of an outbox's objects. All but `channel` and `topicPrefix` are quoted for SQL. */
export interface TableNames {
  readonly records: string;
  readonly state: string;
  readonly orderFunction: string;
  /** Returns the name of an index or trigger, which has no schema. */
  readonly local: (suffix: string) => string;
  readonly channel: string;
  readonly topicPrefix: string;
}

/**
 * PostgreSQL cuts names after 63 bytes, and the table's name gets suffixes. These characters need no escapes in
 * identifiers or strings.
 */
const NAME = /^(?:([A-Za-z_][\w-]{0,62})\.)?([A-Za-z_][\w-]{0,47})$/;

/** @throws QuireError INVALID_SETTING */
export function tableNames(given: string): TableNames {
  const [, schema, table] = (typeof given === "string" && NAME.exec(given)) || [];
  if (table === undefined)
    refuse(
      "table",
      `table is ${JSON.stringify(given)}; ` +
        "use NAME or SCHEMA.NAME of letters, digits, _ and -, with at most 48 characters in NAME",
    );
  const local = (suffix: string): string => `"${table}${suffix}"`;
  const qualified = (suffix: string): string => (schema === undefined ? local(suffix) : `"${schema}".${local(suffix)}`);
  return {
    records: qualified(""),
    state: qualified("_state"),
    orderFunction: qualified("_order"),
    local,
    channel: `quire_${table}`,
    topicPrefix: `outbox.${table.toLowerCase()}.`,
  };
}
