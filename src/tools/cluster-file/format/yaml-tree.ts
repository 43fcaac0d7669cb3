/** Parses YAML into a tree that keeps the line and the spelling of each value. Aliases and merge keys are resolved. */
import { isAlias, isScalar, isSeq, LineCounter, type ParsedNode, parseDocument, type YAMLMap } from "yaml";
import { shown } from "../../../base/shown.ts";

export interface Problem {
  /** Undefined if no line of the file is the cause. */
  readonly line: number | undefined;
  readonly text: string;
}

export class LineError extends Error {
  readonly line: number;

  constructor(line: number, message: string) {
    super(message);
    this.line = line;
  }
}

/** `size` counts the values and characters after the expansion of aliases. */
export type Tree = { readonly line: number; readonly size: number; readonly depth: number } & (
  | { readonly kind: "scalar"; readonly text: string; readonly value: unknown }
  | { readonly kind: "list"; readonly items: readonly Tree[] }
  | { readonly kind: "map"; readonly fields: ReadonlyMap<string, Tree> }
  | { readonly kind: "empty" }
);

const SIZE_MAX = 100_000_000;
const VALUE_SIZE = 20;
const DEPTH_MAX = 100;

/** @throws LineError */
export function yamlTree(text: string): Tree {
  const lineCounter = new LineCounter();
  // Pretty errors would quote lines, which may hold a password. The parser's own search for duplicate keys takes
  // quadratic time.
  const document = parseDocument(text, {
    lineCounter,
    prettyErrors: false,
    uniqueKeys: false,
    schema: "core",
    resolveKnownTags: false,
  });
  const error = document.errors[0] ?? document.warnings[0];
  if (error === undefined) return new TreeBuilder(lineCounter).treeOf(document.contents, 1);
  const { line } = lineCounter.linePos(error.pos[0]);
  if (error.code === "MULTIPLE_DOCS")
    throw new LineError(line, "a second document begins here; remove the ---, or use two files");
  throw new LineError(
    line,
    `this is not valid YAML: ${error.message}${error.code === "BAD_ALIAS" ? '; put a * in quotes: "*"' : ""}`,
  );
}

class TreeBuilder {
  readonly #lines: LineCounter;
  /** Has only finished values, so no value can contain itself. */
  readonly #anchors = new Map<string, Tree>();

  constructor(lines: LineCounter) {
    this.#lines = lines;
  }

  treeOf(node: ParsedNode | null, line: number): Tree {
    if (node === null) return { kind: "empty", ...measured(line, []) };
    if (isAlias(node)) {
      const anchored = this.#anchors.get(node.source);
      if (anchored === undefined)
        throw new LineError(
          line,
          "this alias has no anchor above it; add the anchor, or put a text that begins with * in quotes",
        );
      return { ...anchored, line };
    }
    let tree: Tree;
    if (isScalar(node)) {
      const { source: text, value } = node;
      tree =
        value === null && text === ""
          ? this.treeOf(null, line)
          : { kind: "scalar", text, value, line, size: VALUE_SIZE + text.length, depth: 1 };
    } else if (isSeq(node)) {
      const items = node.items.map((item) => this.treeOf(item, this.#lineOf(item, line)));
      tree = { kind: "list", items, ...measured(line, items) };
    } else tree = this.#mapOf(node, line);
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, tree);
    return tree;
  }

  #mapOf(node: YAMLMap.Parsed, mapLine: number): Tree {
    const fields = new Map<string, Tree>();
    const merged: Tree[] = [];
    for (const { key, value } of node.items) {
      const line = this.#lineOf(key, mapLine);
      if (!isScalar(key))
        throw new LineError(line, "this key is not a name; put a text that has brackets or braces in quotes");
      if (value === null && /^\d/.test(key.source))
        throw new LineError(line, "a comma splits a number here; write 1.5 for a fraction, and 1500 for thousands");
      const tree = this.treeOf(value, line);
      const earlier = fields.get(key.source);
      if (key.source === "<<" && key.type === "PLAIN") merged.push(tree);
      else if (earlier === undefined) fields.set(key.source, tree);
      else throw new LineError(line, `${shown(key.source)} is also in line ${earlier.line}; keep one of them`);
    }
    const measures = measured(mapLine, [...fields.values(), ...merged]);
    for (const source of merged.flatMap((tree) => (tree.kind === "list" ? tree.items : [tree]))) {
      if (source.kind !== "map")
        throw new LineError(source.line, "<< merges only settings; write it like <<: *defaults");
      for (const [name, tree] of source.fields) if (!fields.has(name)) fields.set(name, tree);
    }
    return { kind: "map", fields, ...measures };
  }

  #lineOf(node: ParsedNode | null, otherwise: number): number {
    return node?.range === undefined ? otherwise : this.#lines.linePos(node.range[0]).line;
  }
}

function measured(line: number, children: readonly Tree[]): Pick<Tree, "line" | "size" | "depth"> {
  const size = children.reduce((sum, child) => sum + child.size, VALUE_SIZE);
  const depth = 1 + children.reduce((most, child) => Math.max(most, child.depth), 0);
  if (size > SIZE_MAX)
    throw new LineError(line, `aliases expand this value beyond the limit of ${SIZE_MAX / 1e6} MB; use fewer of them`);
  if (depth > DEPTH_MAX) throw new LineError(line, `this value has more than ${DEPTH_MAX} levels, which is the limit`);
  return { line, size, depth };
}
