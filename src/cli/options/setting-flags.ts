/** Turns the rows of a table of settings into options of commands. */
import type { SettingFlag, SettingRow } from "../../base/settings/setting-row.ts";

type Described = { readonly describe: string };
type OptionOf<Row> = Row extends
  | { readonly flag: { readonly choices: infer Words } }
  | { readonly choices: infer Words }
  ? { readonly choices: Words; readonly requiresArg: true } & Described
  : Row extends { readonly kind: "boolean" }
    ? { readonly type: "boolean" } & Described
    : {
        readonly type: Row extends { readonly kind: "count" } ? "number" : "string";
        readonly requiresArg: true;
      } & Described;

type FlagNameOf<Row> = Row extends { readonly flag: { readonly name: infer Name extends string } } ? Name : never;
export type FlagOptions<Table> = { readonly [Name in keyof Table as FlagNameOf<Table[Name]>]: OptionOf<Table[Name]> };

function optionOf(row: SettingRow, { help: describe, choices }: SettingFlag): object {
  const words = choices ?? (row.kind === "choice" ? row.choices : undefined);
  if (words !== undefined) return { choices: words, requiresArg: true, describe };
  if (row.kind === "boolean") return { type: "boolean", describe };
  return { type: row.kind === "count" ? "number" : "string", requiresArg: true, describe };
}

/** `Table` is the type of the table that has these rows. */
export const flagOptions = <Table>(rows: readonly SettingRow[]): FlagOptions<Table> =>
  Object.fromEntries(
    rows.flatMap((row) => (row.flag === undefined ? [] : [[row.flag.name, optionOf(row, row.flag)]])),
  ) as FlagOptions<Table>;
