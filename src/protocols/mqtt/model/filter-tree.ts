import { hasWildcard } from "./names.ts";

const LEVEL_BYTES = 64;

/** Returns the approximate memory of a filter's levels in a tree. Replicas apply it in their limits. */
export const treeBytesOf = (filter: string): number =>
  hasWildcard(filter) ? LEVEL_BYTES * filter.split("/").length : 0;

/** A level of filters. A single child has no map, because a fleet has a branch for each device. */
class Node<Value> {
  readonly level: string;
  value: Value | undefined;
  children: Node<Value> | Map<string, Node<Value>> | undefined;

  constructor(level: string) {
    this.level = level;
  }

  child(level: string): Node<Value> | undefined {
    const { children } = this;
    return children instanceof Map ? children.get(level) : children?.level === level ? children : undefined;
  }

  add(level: string): Node<Value> {
    const child = new Node<Value>(level);
    const { children } = this;
    if (children === undefined) this.children = child;
    else this.children = (children instanceof Map ? children : new Map([[children.level, children]])).set(level, child);
    return child;
  }

  remove(level: string): void {
    const { children } = this;
    if (children instanceof Map && children.size > 1) children.delete(level);
    else this.children = undefined;
  }
}

/** A map from filters to values, which finds the filters that match a name. */
export class FilterTree<Value> {
  readonly #exact = new Map<string, Value>();
  readonly #root = new Node<Value>("");

  get isEmpty(): boolean {
    return this.#exact.size === 0 && this.#root.children === undefined;
  }

  get(filter: string): Value | undefined {
    if (!hasWildcard(filter)) return this.#exact.get(filter);
    let node: Node<Value> | undefined = this.#root;
    for (const level of filter.split("/")) node = node?.child(level);
    return node?.value;
  }

  set(filter: string, value: Value): void {
    if (!hasWildcard(filter)) return void this.#exact.set(filter, value);
    let node = this.#root;
    for (const level of filter.split("/")) node = node.child(level) ?? node.add(level);
    node.value = value;
  }

  delete(filter: string): void {
    if (hasWildcard(filter)) prune(this.#root, filter.split("/"), 0);
    else this.#exact.delete(filter);
  }

  /** Returns the values of all matching filters. */
  match(name: string): Value[] {
    const exact = this.#exact.get(name);
    const found = exact === undefined ? [] : [exact];
    if (this.#root.children === undefined) return found;
    const levels = name.split("/");
    if (name.startsWith("$")) collect(this.#root.child(levels[0] as string), levels, 1, found);
    else collect(this.#root, levels, 0, found);
    return found;
  }
}

function collect<Value>(node: Node<Value> | undefined, levels: readonly string[], at: number, found: Value[]): void {
  if (node === undefined) return;
  const rest = node.child("#")?.value;
  if (rest !== undefined) found.push(rest);
  if (at < levels.length) {
    collect(node.child(levels[at] as string), levels, at + 1, found);
    collect(node.child("+"), levels, at + 1, found);
  } else if (node.value !== undefined) found.push(node.value);
}

/** Returns whether the node has become empty. */
function prune<Value>(node: Node<Value>, levels: readonly string[], at: number): boolean {
  const level = levels[at];
  const child = level === undefined ? undefined : node.child(level);
  if (level === undefined) node.value = undefined;
  else if (child !== undefined && prune(child, levels, at + 1)) node.remove(level);
  return node.value === undefined && node.children === undefined;
}
