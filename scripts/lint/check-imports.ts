import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, posix, sep } from "node:path";
import { parseSync, Visitor } from "oxc-parser";
import { type ImportRow, readImportTable } from "./import-table.js";

/** Compares the imports of the files in `sourceFolder` with the table in its README. Returns a message for each problem. */
export function checkImports(sourceFolder: string): string[] {
  const read = (file: string): string => readFileSync(join(sourceFolder, file), "utf8");
  const rows = readImportTable(read("README.md"));
  const files = readdirSync(sourceFolder, { recursive: true, encoding: "utf8" })
    .filter((file) => /\.tsx?$/.test(file))
    .map((file) => file.replaceAll(sep, "/"))
    .sort();
  const unknownPaths = rows.flatMap(({ folder, allowed }) =>
    [folder, ...allowed]
      .filter((path) => !existsSync(join(sourceFolder, path)))
      .map((path) => `src/README.md: the row "${folder}" names ${path}, which does not exist`),
  );
  return [...unknownPaths, ...files.flatMap((file) => checkFile(file, read(file), rows))];
}

function checkFile(file: string, code: string, rows: readonly ImportRow[]): string[] {
  // The row of an inner folder replaces that of the outer one.
  const [row] = rows.filter(({ folder }) => isWithin(file, folder)).sort((a, b) => b.folder.length - a.folder.length);
  if (row === undefined) return [`src/${file}: its folder has no row in src/README.md`];
  return importsOf(file, code)
    .filter((specifier) => !isAllowed(row, file, specifier))
    .map((specifier) => `src/${file} imports "${specifier}", but the row "${row.folder}" in src/README.md allows: ${row.text}`);
}

function isAllowed({ folder, allowed, forbiddenPackages }: ImportRow, file: string, specifier: string): boolean {
  if (!specifier.startsWith(".")) return forbiddenPackages !== "all" && !forbiddenPackages.some((name) => isWithin(specifier, name));
  const target = posix.join(posix.dirname(file), specifier).replace(/\.js$/, ".ts");
  return [folder, ...allowed].some((path) => isWithin(target, path));
}

const isWithin = (path: string, outer: string): boolean => path === outer || path.startsWith(`${outer}/`);

/** Includes imports of types, exports from other modules, `import()` and `require()`. */
function importsOf(file: string, code: string): string[] {
  const specifiers: string[] = [];
  const add = (node: { readonly type: string; readonly value?: unknown } | null | undefined): void => {
    if (node?.type === "Literal" && typeof node.value === "string") specifiers.push(node.value);
  };
  new Visitor({
    ImportDeclaration: ({ source }) => add(source),
    ImportExpression: ({ source }) => add(source),
    ExportAllDeclaration: ({ source }) => add(source),
    ExportNamedDeclaration: ({ source }) => add(source),
    TSImportType: ({ source }) => add(source),
    CallExpression: (call) => add(call.callee.type === "Identifier" && call.callee.name === "require" ? call.arguments[0] : undefined),
  }).visit(parseSync(file, code).program);
  return specifiers;
}
