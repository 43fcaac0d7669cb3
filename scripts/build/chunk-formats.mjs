// Gives a chunk its module format. esbuild splits code only into ES modules, and its own conversion to CommonJS would
// put a getter before each use of an import. So a parser finds the imports and exports, and only these are replaced.
import { parseSync } from "oxc-parser";

const COMMON_JS_HEADER = '"use strict";\nObject.defineProperty(exports, "__esModule", { value: true });\n';
const REQUIRE_HEADER =
  'import { createRequire as requireAt } from "node:module";\nconst require = requireAt(import.meta.url);\n';
const IMPORT_META = '({ url: require("node:url").pathToFileURL(__filename).href })';

/** @typedef {{ start: number, end: number, text: string }} Edit */
/**
 * @typedef {(specifier: string) => string | undefined} RequireOwn Returns the expression that loads a CommonJS module
 *   of the package itself.
 */

/** @param {string} text @param {RequireOwn} requireOwn */
export function asCommonJs(text, requireOwn) {
  const parsed = parse(text);
  const { staticImports, dynamicImports, importMetas } = parsed.module;
  const edits = [
    ...staticImports.map((each) =>
      staticRequire(each, requireOwn(each.moduleRequest.value) ?? `require("${each.moduleRequest.value}")`),
    ),
    ...dynamicImports.map((each) => dynamicRequire(text, each, requireOwn) ?? importOrRequire(text, each)),
    ...importMetas.map((span) => ({ ...span, text: IMPORT_META })),
    ...exportAssignments(parsed),
  ];
  return COMMON_JS_HEADER + edited(text, edits);
}

/**
 * Loads CommonJS with `require`, because `import` would first scan its text for exports.
 *
 * @param {string} text
 * @param {RequireOwn} requireOwn
 */
export function asModule(text, requireOwn) {
  const { staticImports, dynamicImports } = parse(text).module;
  const edits = [
    ...staticImports.flatMap((each) => {
      const module = requireOwn(each.moduleRequest.value);
      return module === undefined ? [] : [staticRequire(each, module)];
    }),
    ...dynamicImports.flatMap((each) => dynamicRequire(text, each, requireOwn) ?? []),
  ];
  if (edits.length === 0) return text;
  const start = text.startsWith("#!") ? text.indexOf("\n") + 1 : 0;
  return edited(text, [{ start, end: start, text: REQUIRE_HEADER }, ...edits]);
}

/**
 * Changes only the specifiers of the static imports.
 *
 * @param {string} text
 * @param {(specifier: string) => string} renamed
 */
export function withSpecifiers(text, renamed) {
  const specifiers = parse(text).module.staticImports.map(({ moduleRequest }) => moduleRequest);
  return edited(
    text,
    specifiers.map(({ start, end, value }) => ({ start, end, text: `"${renamed(value)}"` })),
  );
}

/** @param {string} text */
function parse(text) {
  const parsed = parseSync("chunk.mjs", text);
  if (parsed.errors.length > 0) throw new Error(`a chunk cannot be parsed: ${parsed.errors[0].codeframe}`);
  return parsed;
}

/** @param {string} text @param {Edit[]} edits which must not overlap */
function edited(text, edits) {
  const sorted = edits.toSorted((a, b) => a.start - b.start);
  return (
    sorted.map((edit, at) => text.slice(sorted[at - 1]?.end ?? 0, edit.start) + edit.text).join("") +
    text.slice(sorted.at(-1)?.end ?? 0)
  );
}

/**
 * As in Node, the default export of a CommonJS module is the whole module.
 *
 * @param {import("oxc-parser").StaticImport} statement
 * @param {string} module
 */
function staticRequire({ start, end, entries }, module) {
  const whole = entries.flatMap(({ importName, localName }) => (importName.kind === "Name" ? [] : [localName.value]));
  const named = entries.flatMap(({ importName: { kind, name }, localName: { value } }) =>
    kind !== "Name" ? [] : [name === value ? name : `${name}: ${value}`],
  );
  const patterns = named.length === 0 ? whole : [...whole, `{ ${named.join(", ")} }`];
  return { start, end, text: patterns.map((pattern) => `const ${pattern} = ${module};`).join("\n") || `${module};` };
}

/** @param {string} text @param {import("oxc-parser").DynamicImport} call @param {RequireOwn} requireOwn */
function dynamicRequire(text, { start, end, moduleRequest }, requireOwn) {
  const argument = text.slice(moduleRequest.start, moduleRequest.end);
  const module = argument.startsWith('"') ? requireOwn(JSON.parse(argument)) : undefined;
  return module === undefined ? undefined : { start, end, text: `Promise.resolve().then(() => ${module})` };
}

/**
 * Jest refuses `import()` unless Node has an experimental flag.
 *
 * @param {string} text
 * @param {import("oxc-parser").DynamicImport} call
 */
function importOrRequire(text, { end, moduleRequest }) {
  const argument = text.slice(moduleRequest.start, moduleRequest.end);
  return { start: end, end, text: `.catch(() => require("node:module").createRequire(__filename)(${argument}))` };
}

/** Replaces the one `export { … }` of a chunk. @param {import("oxc-parser").ParseResult} parsed @returns {Edit[]} */
function exportAssignments(parsed) {
  const { staticImports, staticExports } = parsed.module;
  if (staticExports.length === 0) return [];
  // The parser lists the export of an imported name under its import. The syntax tree is much slower, and only small
  // chunks export nothing of their own.
  const { start, end } =
    staticExports.find(({ entries }) => entries[0].moduleRequest === null) ??
    parsed.program.body.find(({ type }) => type === "ExportNamedDeclaration");
  const imported = new Map(
    staticImports.flatMap(({ entries }) =>
      entries.map(({ importName, localName }) => [importName.start, localName.value]),
    ),
  );
  const assignments = staticExports
    .flatMap(({ entries }) => entries)
    .map(
      ({ exportName, localName, importName }) =>
        `exports.${exportName.name} = ${localName.name ?? imported.get(importName.start)};`,
    );
  return [{ start, end, text: assignments.join("\n") }];
}
