import { readdirSync, readFileSync } from "node:fs";
import { join, posix, sep } from "node:path";
import { parseSync, Visitor } from "oxc-parser";
import { type ImportRow, readImportTable } from "./import-table.ts";

interface Import {
  readonly specifier: string;
  readonly isType: boolean;
}

/**
 * Compares the imports of the files in `sourceFolder` with the table in its README. Returns a message for each problem.
 */
export function checkImports(sourceFolder: string): string[] {
  const read = (file: string): string => readFileSync(join(sourceFolder, file), "utf8");
  const rows = readImportTable(read("README.md"));
  const files = readdirSync(sourceFolder, { recursive: true, encoding: "utf8" })
    .filter((file) => /\.tsx?$/.test(file))
    .map((file) => file.replaceAll(sep, "/"))
    .sort();
  const unknownPaths = rows.flatMap(({ folder, allowed, allowedTypes }) =>
    [folder, ...allowed, ...allowedTypes]
      .filter((path) => !files.some((file) => isWithin(file, path)))
      .map((path) => `src/README.md: the row "${folder}" names ${path}, which does not exist`),
  );
  return [...unknownPaths, ...files.flatMap((file) => checkFile(file, read(file), rows))];
}

function checkFile(file: string, code: string, rows: readonly ImportRow[]): string[] {
  // The row of an inner folder replaces that of the outer one.
  const [row] = rows
    .filter(({ folder }) => isWithin(file, folder))
    .sort((a, b) => depthOf(b.folder) - depthOf(a.folder));
  if (row === undefined) return [`src/${file}: its folder has no row in src/README.md`];
  return importsOf(file, code)
    .filter((imported) => !isAllowed(row, file, imported))
    .map(
      ({ specifier }) =>
        `src/${file} imports "${specifier}", but the row "${row.folder}" in src/README.md allows: ${row.text}`,
    );
}

function isAllowed(
  { folder, allowed, allowedTypes, forbiddenPackages }: ImportRow,
  file: string,
  { specifier, isType }: Import,
): boolean {
  if (!specifier.startsWith("."))
    return forbiddenPackages !== "all" && !forbiddenPackages.some((name) => isWithin(specifier, name));
  const target = posix.join(posix.dirname(file), specifier);
  const own = file.split("/")[folder.split("/").indexOf("*")] ?? "*";
  const paths = [folder, ...allowed, ...(isType ? allowedTypes : [])];
  return paths.some((path) => isWithin(target, path.replace("*", own)));
}

function isWithin(path: string, outer: string): boolean {
  const parts = path.split("/");
  return outer.split("/").every((part, at) => part === parts[at] || (part === "*" && at < parts.length - 1));
}

const depthOf = (path: string): number => path.split("/").length;

/** Includes imports of types, exports from other modules, `import()` and `require()`. */
export function importsOf(file: string, code: string): Import[] {
  const imports: Import[] = [];
  const add = (node: { readonly type: string; readonly value?: unknown } | null | undefined, isType = false): void => {
    if (node?.type === "Literal" && typeof node.value === "string") imports.push({ specifier: node.value, isType });
  };
  new Visitor({
    ImportDeclaration: ({ source, importKind }) => add(source, importKind === "type"),
    ImportExpression: ({ source }) => add(source),
    ExportAllDeclaration: ({ source }) => add(source),
    ExportNamedDeclaration: ({ source }) => add(source),
    TSImportType: ({ source }) => add(source, true),
    CallExpression: (call) =>
      add(call.callee.type === "Identifier" && call.callee.name === "require" ? call.arguments[0] : undefined),
  }).visit(parseSync(file, code).program);
  return imports;
}
