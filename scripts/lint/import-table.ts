/** Reads the table of allowed imports in src/README.md. All paths are relative to src. */

export interface ImportRow {
  /** A folder or a file. With `*` in place of a folder, each such folder is on its own. */
  readonly folder: string;
  /**
   * Folders and files. A `*` stands for the folder that the row's own `*` has matched, or for any if it has none. The
   * row's own folder is always allowed.
   */
  readonly allowed: readonly string[];
  /** Folders and files that only `import type` may name. */
  readonly allowedTypes: readonly string[];
  /** Packages, scopes such as `@grpc`, and modules of Node. */
  readonly forbiddenPackages: readonly string[] | "all";
  /** The cell "May import", for messages. */
  readonly text: string;
}

const HEADER = "| Folder | Content | May import |";
const FOLDER_CELL = /^\[([\w/*.-]+)\]\([^)]+\)$/;
const TYPES_OF = "types of ";
const IMPORTS_CELL = /^(?<paths>[^;]+)(?:; (?:(?<none>no packages)|not (?<packages>[^;]+)))?$/;

/** Throws if the page has no such table, or if a row has another form. */
export function readImportTable(page: string): ImportRow[] {
  const lines = page.split("\n");
  const headerAt = lines.indexOf(HEADER);
  if (headerAt < 0) throw new Error(`there is no table with the header ${HEADER}`);
  const below = [...lines.slice(headerAt + 2), ""];
  const rowCount = below.findIndex((line) => !line.startsWith("|"));
  return below.slice(0, rowCount).map(readRow);
}

function readRow(line: string): ImportRow {
  const cells = line.split("|").map((cell) => cell.trim());
  const text = cells.at(-2)?.replaceAll("\\*", "*") ?? "";
  const folder = FOLDER_CELL.exec(cells[1]?.replaceAll("\\*", "*") ?? "")?.[1];
  const { paths, none, packages } = IMPORTS_CELL.exec(text)?.groups ?? {};
  if (folder === undefined || paths === undefined) {
    throw new Error(
      'a row needs a link to its folder, and imports such as "base, tls", "base; no packages" or "base; ' +
        `not protobufjs": ${line}`,
    );
  }
  const listed = paths === "nothing" ? [] : listOf(paths);
  const allowed = listed.filter((path) => !path.startsWith(TYPES_OF));
  const allowedTypes = listed.filter((path) => path.startsWith(TYPES_OF)).map((path) => path.slice(TYPES_OF.length));
  return { folder, allowed, allowedTypes, forbiddenPackages: none === undefined ? listOf(packages) : "all", text };
}

const listOf = (text: string | undefined): string[] => text?.replaceAll("`", "").split(", ") ?? [];
