/** Reads a cluster file, and checks everything that needs no cluster. */

import { QuireError, type Reason } from "../../base/errors.ts";
import { MIB } from "../../base/limits.ts";
import { printable } from "../../base/text/printable.ts";
import { readYamlText, YamlLimitError } from "../../server/config/yaml-file.ts";
import type { StateKind } from "../state-kinds/state-kind.ts";
import { collecting, flag, itemsOf, list, text, unknownName } from "./format/shapes.ts";
import { LineError, type Problem, type Tree, yamlTree } from "./format/yaml-tree.ts";
import type { Section } from "./sections/section.ts";
import { sectionsOf } from "./sections/sections.ts";

export interface ClusterFile {
  readonly path: string;
  /** Whether the file is the export of a caller who saw only a part of the cluster. */
  readonly isPartial: boolean;
  /** All sections that the file could have. */
  readonly known: readonly Section[];
  /** The entries of each section that the file has, by their label. */
  readonly sections: ReadonlyMap<Section, ReadonlyMap<string, unknown>>;
  /** By the label of an entry, or the key of a section. */
  readonly trees: ReadonlyMap<string, Tree>;
}

const FILE_BYTES_MAX = 32 * MIB;
const PROBLEMS_MAX = 30;
const ANCHORS = /^x-/;

const topOf = (sections: readonly Section[]) => ({
  $schema: text("The place of this schema, for editors."),
  partial: flag("Marks a file that lists only a part of the cluster. It cannot be applied with --prune."),
  ...Object.fromEntries(sections.map(({ key, description, shape }) => [key, list(description, shape)])),
});

export const clusterFileSchema = (kinds: readonly StateKind[]): object => ({
  $schema: "http://json-schema.org/draft-07/schema#",
  title: "A Quire cluster as a file",
  type: "object",
  additionalProperties: false,
  patternProperties: { [ANCHORS.source]: { description: "Ignored. A place for YAML anchors." } },
  properties: Object.fromEntries(Object.entries(topOf(sectionsOf(kinds))).map(([key, { schema }]) => [key, schema])),
});

/** @throws QuireError INVALID_FIELD */
export function readClusterFile(path: string, kinds: readonly StateKind[]): ClusterFile {
  // The argument parser turns a positional "-" into an empty text.
  if (path === "") throw new QuireError("INVALID_FIELD", "give the path of a cluster file, or /dev/stdin for a pipe");
  let content: string;
  try {
    content = readYamlText(path, FILE_BYTES_MAX);
  } catch (thrown) {
    throw new QuireError(
      "INVALID_FIELD",
      `cannot read ${path}: ${thrown instanceof YamlLimitError ? "it " : ""}${(thrown as Error).message}`,
    );
  }
  return parseClusterFile({ path, content }, kinds);
}

/** @throws QuireError INVALID_FIELD with a line for each problem */
export function parseClusterFile(
  { path, content }: Record<"path" | "content", string>,
  kinds: readonly StateKind[],
): ClusterFile {
  const known = sectionsOf(kinds);
  const top = topOf(known);
  const problems: Problem[] = [];
  const file = {
    path,
    known,
    isPartial: false,
    sections: new Map<Section, Map<string, unknown>>(),
    trees: new Map<string, Tree>(),
  };
  // Text from a web page is indented with no-break spaces. Those within values stay.
  const spaced = content.replace(/^[ \u00A0-]*(\w+:\u00A0+)?/gm, (start) => start.replaceAll("\u00A0", " "));
  collecting(problems, () => {
    const root = yamlTree(spaced);
    if (root.kind !== "map")
      throw new LineError(1, "the file has no sections, such as topics; to see an example, run: quire export");
    for (const [key, tree] of root.fields) {
      const section = known.find((each) => each.key === key);
      file.trees.set(key, tree);
      if (section !== undefined)
        collecting(problems, () => file.sections.set(section, readEntries(section, tree, file.trees, problems)));
      else if (key === "partial") file.isPartial = top.partial.read(tree, key, problems);
      else if (key !== "$schema" && !ANCHORS.test(key)) problems.push(unknownName(key, tree, Object.keys(top)));
    }
  });
  if (problems.length > 0) throw problemsError("INVALID_FIELD", path, problems);
  return file;
}

function readEntries(
  section: Section,
  sectionTree: Tree,
  trees: Map<string, Tree>,
  problems: Problem[],
): Map<string, unknown> {
  const entries = new Map<string, unknown>();
  for (const tree of itemsOf(sectionTree, section.key)) {
    const known = problems.length;
    const entry = collecting(problems, () => section.shape.read(tree, `an entry of ${section.key}`, problems));
    if (problems.length > known) continue;
    try {
      section.check(entry);
      const label = section.label(entry);
      if (entries.has(label))
        problems.push({
          line: tree.line,
          text: `${label} is also in line ${trees.get(label)?.line}; keep one of them`,
        });
      entries.set(label, entry);
      trees.set(label, tree);
    } catch (thrown) {
      if (!(thrown instanceof QuireError)) throw thrown;
      problems.push({ line: lineOf(tree, thrown), text: thrown.message });
    }
  }
  return entries;
}

/** Returns the line of the setting that an error names, or else that of the entry. */
export function lineOf(entry: Tree | undefined, error: QuireError): number | undefined {
  const path = String(error.details["setting"] ?? error.fields[0]?.field).replace(/_(.)/g, (_, letter: string) =>
    letter.toUpperCase(),
  );
  return path.split(/[.[]/).reduce((tree, name) => (tree?.kind === "map" && tree.fields.get(name)) || tree, entry)
    ?.line;
}

/** Uses the form `FILE:LINE:`, which editors link. */
export function problemLines(path: string, problems: readonly Problem[]): string[] {
  const sorted = problems.toSorted((a, b) => (a.line ?? 0) - (b.line ?? 0));
  const lines = [
    ...new Set(sorted.map(({ line, text }) => printable(`${path}${line === undefined ? "" : `:${line}`}: ${text}`))),
  ];
  return lines.length > PROBLEMS_MAX
    ? [...lines.slice(0, PROBLEMS_MAX), `and ${lines.length - PROBLEMS_MAX} more`]
    : lines;
}

export const problemsError = (reason: Reason, path: string, problems: readonly Problem[]): QuireError =>
  new QuireError(reason, [...problemLines(path, problems), "nothing was changed"].join("\n"));
