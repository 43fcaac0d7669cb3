const wordsOf = (key: string): string[] => (key === "" ? [] : key.split("."));

class Node<Value> {
  readonly parent: Node<Value> | undefined;
  readonly word: string;
  children: Map<string, Node<Value>> | undefined;
  values: Set<Value> | undefined;
  /** The last step of a search that has reached this node. */
  step = 0;

  constructor(parent: Node<Value> | undefined, word: string) {
    this.parent = parent;
    this.word = word;
  }
}

/**
 * The patterns of a topic exchange. `*` matches one word, and `#` any number of words.
 *
 * A search follows all matching nodes at once, and visits each at most once for a word (K. Thompson, Regular Expression
 * Search Algorithm, 1968). Backtracking would take exponential time for a pattern such as `#.a.#.a.#.b`.
 */
export class TopicTrie<Value> {
  readonly #root = new Node<Value>(undefined, "");
  #step = 0;

  get isEmpty(): boolean {
    return !this.#root.children?.size && !this.#root.values?.size;
  }

  add(pattern: string, value: Value): void {
    let node = this.#root;
    for (const word of wordsOf(pattern)) {
      node.children ??= new Map();
      const child = node.children.getOrInsertComputed(word, () => new Node(node, word));
      node = child;
    }
    node.values ??= new Set();
    node.values.add(value);
  }

  delete(pattern: string, value: Value): void {
    let node: Node<Value> | undefined = this.#root;
    for (const word of wordsOf(pattern)) node = node?.children?.get(word);
    node?.values?.delete(value);
    for (; node?.parent !== undefined && !node.values?.size && !node.children?.size; node = node.parent)
      node.parent.children?.delete(node.word);
  }

  /**
   * Adds the values of the matching patterns to `found`, each once.
   *
   * @param matched the patterns that earlier keys have matched, which are left out
   */
  match(key: string, found: Value[], matched?: Set<object>): void {
    let nodes: Node<Value>[] = [];
    this.#step += 1;
    this.#reach(this.#root, nodes);
    for (const word of wordsOf(key)) {
      const next: Node<Value>[] = [];
      this.#step += 1;
      for (const node of nodes) {
        if (node.word === "#") this.#reach(node, next);
        this.#reach(node.children?.get(word), next);
        this.#reach(node.children?.get("*"), next);
      }
      if (next.length === 0) return;
      nodes = next;
    }
    for (const { values } of nodes) {
      if (values === undefined || matched?.has(values) === true) continue;
      matched?.add(values);
      for (const value of values) found.push(value);
    }
  }

  /** Adds a node, and the `#` after it, which may match no word. */
  #reach(start: Node<Value> | undefined, nodes: Node<Value>[]): void {
    for (let node = start; node !== undefined && node.step !== this.#step; node = node.children?.get("#")) {
      node.step = this.#step;
      nodes.push(node);
    }
  }
}
