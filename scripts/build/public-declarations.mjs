// Selects the declarations that a package ships.
import { readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { parseSync, Visitor } from "oxc-parser";

/**
 * Returns the declarations of the entry points and all that they import, as texts by their paths. They lose the
 * `#private` of their classes: with it, TypeScript would refuse a client of `quiremq/testing` where a service expects
 * one of `quiremq-client`. Their imports name `.js` files, like those of any built package.
 *
 * @param {readonly string[]} entryPoints
 * @param {string} folder the absolute folder to which the paths are relative
 */
export function publicDeclarations(entryPoints, folder) {
  const texts = new Map(entryPoints.map((file) => [posix.normalize(file), ""]));
  // Iterating a map includes the keys that are added meanwhile.
  for (const file of texts.keys()) {
    const text = readFileSync(join(folder, file), "utf8");
    const { specifiers, privateFields } = partsOf(file, text);
    const visible = privateFields.reduceRight(
      (rest, { start, end }) => rest.slice(0, start).trimEnd() + rest.slice(end),
      text,
    );
    texts.set(file, visible.replace(/(?<=(?:from |import\()"\.[^"]*)\.ts"/g, '.js"'));
    for (const specifier of specifiers.filter((each) => each.startsWith("."))) {
      const imported = posix.join(posix.dirname(file), `${specifier.slice(0, -".js".length)}.d.ts`);
      if (!texts.has(imported)) texts.set(imported, "");
    }
  }
  return texts;
}

/** @param {string} file @param {string} text */
function partsOf(file, text) {
  /** @type {string[]} */
  const specifiers = [];
  /** @type {import("oxc-parser").Span[]} */
  const privateFields = [];
  const addSource = ({ source }) => source && specifiers.push(source.value);
  new Visitor({
    ImportDeclaration: addSource,
    ExportAllDeclaration: addSource,
    ExportNamedDeclaration: addSource,
    TSImportType: addSource,
    PropertyDefinition: (field) => field.key.type === "PrivateIdentifier" && privateFields.push(field),
  }).visit(parseSync(file, text).program);
  return { specifiers, privateFields };
}
