import type { NumberBounds } from "../topics/number-bounds.ts";

export type NumberKind = "count" | "duration" | "size";

interface NumberValues {
  readonly kind: NumberKind;
  readonly bounds: NumberBounds;
}

export type SettingValues =
  | NumberValues
  | { readonly kind: "choice"; readonly choices: readonly string[] }
  | { readonly kind: "boolean" | "text" };

/** The option of the commands. */
export interface SettingFlag {
  readonly name: string;
  readonly help: string;
  /** Replaces the choices of the setting, in their order. For a boolean: the words for true and for false. */
  readonly choices?: readonly string[];
  /** A valid value, for errors. */
  readonly example?: string;
}

export type SettingRow = SettingValues & {
  /** The description in the schema of cluster files, and in the manual. */
  readonly doc: string;
  readonly flag?: SettingFlag;
};

export const isNumeric = <Row extends SettingRow>(row: Row): row is Row & NumberValues => "bounds" in row;

/** Returns the rows of a table, each with its name. */
export const namedRows = <Name extends string, Row>(table: Readonly<Record<Name, Row>>): (Row & { name: Name })[] =>
  Object.entries<Row>(table).map(([name, row]) => ({ ...row, name: name as Name }));

/** The name of a setting in the `.proto` files. */
export const snakeCase = (name: string): string => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);

/** Returns a text like `"a", "b" or "c"`. */
export function eitherOf(words: readonly string[], show: (word: string) => string = JSON.stringify): string {
  const shown = words.map((word) => show(word));
  return `${shown.slice(0, -1).join(", ")} or ${shown.at(-1)}`;
}
