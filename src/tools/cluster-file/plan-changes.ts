/** Compares a file with a cluster, and changes nothing. */
import { dirname, resolve } from "node:path";
import { QuireError } from "../../base/errors.ts";
import type { Quire } from "../../client/index.ts";
import { type ClusterFile, lineOf, problemsError } from "./cluster-file.ts";
import { type Difference, differencesOf } from "./format/shapes.ts";
import type { Problem } from "./format/yaml-tree.ts";
import { locksCallerOut, quotas, rules, users } from "./sections/access.ts";
import { type Action, type Cluster, clusterOf, type Planning, type Section } from "./sections/section.ts";
import { isListable, partialView } from "./sections/sections.ts";

export interface Change extends Action {
  readonly kind: "create" | "update" | "delete";
  readonly label: string;
  readonly differences: readonly Difference[];
}

export interface Plan {
  readonly file: ClusterFile;
  readonly cluster: Cluster;
  /** In the order in which they run. */
  readonly changes: readonly Change[];
  /** The reasons why the cluster cannot become like the file. */
  readonly conflicts: readonly Problem[];
  /** The labels of the objects that stay, although their section does not list them. */
  readonly unlisted: readonly string[];
  readonly warning: string | undefined;
}

export type PlanOptions = Pick<Planning, "prunes" | "environment">;

/** @throws QuireError PERMISSION_DENIED if the caller sees too little; INVALID_FIELD */
export async function planChanges(quire: Quire, file: ClusterFile, options: PlanOptions): Promise<Plan> {
  const cluster = await clusterOf(quire, file.known);
  // A deletion also affects the objects that refer to the deleted one.
  const affected = file.known.filter(
    (each) => file.sections.has(each) || (options.prunes && each.refersTo?.some((other) => file.sections.has(other))),
  );
  const warning = partialView(affected, cluster);
  checkComparable(file, cluster);
  if (options.prunes && warning !== undefined)
    throw new QuireError("PERMISSION_DENIED", `${warning}; --prune needs a user who does`);
  if (options.prunes && file.isPartial) {
    throw problemsError("INVALID_FIELD", file.path, [
      { line: file.trees.get("partial")?.line, text: "--prune needs a complete file; export as an administrator" },
    ]);
  }
  const found = new Map<Section, Map<string, unknown>>();
  // The rules tell what new roles mean for the caller.
  for (const section of new Set(
    affected.flatMap((each) => [each, ...(each === users ? [rules] : (each.refersTo ?? []))]),
  )) {
    if (isListable(section, cluster))
      found.set(section, new Map((await section.list(cluster)).map((each) => [section.label(each), each])));
  }
  const planning = {
    ...cluster,
    ...options,
    folder: dirname(resolve(file.path)),
    wanted: (section: Section) => file.sections.get(section) ?? new Map(),
    found: (section: Section) => found.get(section) ?? new Map(),
  } as Planning;
  return { file, cluster, warning, ...(await new Planner(file, planning).plan()) };
}

function checkComparable(file: ClusterFile, cluster: Cluster): void {
  for (const [section, entries] of file.sections) {
    if (entries.size === 0 || isListable(section, cluster)) continue;
    const line = file.trees.get(section.key)?.line;
    const hidden = partialView([section], cluster);
    throw problemsError("PERMISSION_DENIED", file.path, [
      { line, text: `${hidden}; remove the section, or log in as another user` },
    ]);
  }
}

const NO_REFUSALS = ["UNAVAILABLE", "DEADLINE_EXCEEDED", "CANCELLED", "UNAUTHENTICATED", "INTERNAL"];

/** Turns the refusal of a change into a problem, and throws any other error. */
export function problemOf(file: ClusterFile, label: string, thrown: unknown): Problem {
  if (!(thrown instanceof QuireError) || NO_REFUSALS.includes(thrown.status)) throw thrown;
  return { line: lineOf(file.trees.get(label), thrown), text: `${label}: ${thrown.message}` };
}

class Planner {
  readonly #file: ClusterFile;
  readonly #planning: Planning;
  readonly #conflicts: Problem[] = [];
  readonly #pruned = new Set<string>();

  constructor(file: ClusterFile, planning: Planning) {
    this.#file = file;
    this.#planning = planning;
  }

  async plan(): Promise<Pick<Plan, "changes" | "conflicts" | "unlisted">> {
    const { prunes, caller, found, sections } = this.#planning;
    const unlisted = [...this.#file.sections].flatMap(([section, wanted]) =>
      [...found(section)].flatMap(([label, each]) => (wanted.has(label) || section.isInternal?.(each) ? [] : label)),
    );
    if (prunes) this.#choosePruned(unlisted);
    this.#checkReferences();
    if (locksCallerOut(this.#planning, prunes && this.#file.sections.has(rules))) {
      const text =
        `this would lock out user ${caller.user}, who applies the file; ` +
        "keep its right to alter the cluster, or log in as another user";
      this.#conflicts.push({ line: (this.#file.trees.get(rules.key) ?? this.#file.trees.get(users.key))?.line, text });
    }
    // Access changes last, so that the caller's permissions stay as they were checked. A user's denials exist before
    // the user does.
    const access: Section[] = [rules, users, quotas];
    const data = sections.filter((section) => !access.includes(section));
    const changes = [
      ...(await this.#sets(data)),
      ...(await this.#deletions(data.toReversed())),
      ...(await this.#sets(access)),
      ...(await this.#deletions([quotas, users, rules])),
    ];
    return { changes, conflicts: this.#conflicts, unlisted: unlisted.filter((label) => !this.#pruned.has(label)) };
  }

  #choosePruned(unlisted: readonly string[]): void {
    for (const label of unlisted) this.#pruned.add(label);
    const spared = this.#remaining().flatMap(({ section, entry }) => section.keeps?.(entry) ?? []);
    const fixed = this.#planning.sections.flatMap(({ neverPruned = [] }) => neverPruned);
    for (const label of [...spared, ...fixed, users.label({ name: this.#planning.caller.user })])
      this.#pruned.delete(label);
  }

  /** Returns the objects as the plan leaves them, without the internal ones that the file does not list. */
  #remaining(): { section: Section; label: string; entry: unknown }[] {
    return this.#planning.sections.flatMap((section) => {
      const found = this.#planning.found(section);
      const wanted = this.#planning.wanted(section);
      const staying = [...found].filter(([label, each]) => !this.#pruned.has(label) && !section.isInternal?.(each));
      return [...new Map([...staying, ...wanted])].map(([label, entry]) => ({
        section,
        label,
        entry: Object.assign({}, found.get(label), entry),
      }));
    });
  }

  #checkReferences(): void {
    const { found, wanted, sections } = this.#planning;
    const known = new Set(sections.flatMap((section) => [...found(section).keys(), ...wanted(section).keys()]));
    const deletedWith = new Map<string | undefined, string>();
    for (const section of sections) {
      for (const [label, entry] of wanted(section))
        if (section.createsWith && !found(section).has(label)) known.add(section.createsWith(entry));
      for (const [label, each] of found(section))
        if (this.#pruned.has(label)) deletedWith.set(section.deletesWith?.(each), label);
    }
    const deleted = new Set([...this.#pruned, ...deletedWith.keys()]);
    for (const { section, label, entry } of this.#remaining()) {
      const line = this.#file.trees.get(label)?.line;
      const remedy = line === undefined ? `add the section ${section.key} to prune that too` : "remove this entry too";
      const owner = [label, ...(section.keeps?.(entry) ?? [])].map((each) => deletedWith.get(each)).find(Boolean);
      if (owner !== undefined)
        this.#conflicts.push({
          line,
          text: `--prune would delete ${owner}, and with it data of ${label}; list the queue, or ${remedy}`,
        });
      for (const used of section.uses?.(entry, this.#planning) ?? []) {
        if (deleted.has(used))
          this.#conflicts.push({
            line,
            text: `--prune would delete ${used}, which ${label} needs; list it, or ${remedy}`,
          });
        else if (line !== undefined && !known.has(used))
          this.#conflicts.push({ line, text: `${label} needs ${used}, which was not found; add it to the file` });
      }
    }
  }

  async #sets(sections: readonly Section[]): Promise<Change[]> {
    const changes: Change[] = [];
    for (const section of sections) {
      for (const [label, wanted] of ranked(section, this.#planning.wanted(section))) {
        const found = this.#planning.found(section).get(label);
        const interim = section.interim?.(wanted, found);
        changes.push(...(await this.#set(section, label, { wanted: interim ?? wanted, found })));
        if (interim === undefined) continue;
        const rest = await this.#set(section, label, { wanted, found: Object.assign({}, found, interim) });
        changes.push(...rest.map((change) => ({ ...change, isLate: true })));
      }
    }
    return changes.sort((a, b) => Number(a.isLate ?? false) - Number(b.isLate ?? false));
  }

  /** Returns at most one change. */
  async #set(
    section: Section,
    label: string,
    { wanted, found }: Record<"wanted" | "found", unknown>,
  ): Promise<Change[]> {
    const plain = found === undefined ? [] : differencesOf(section.shape, { wanted, found });
    const differences =
      found === undefined ? [] : (section.compare?.({ wanted, found, differences: plain }, this.#planning) ?? plain);
    if (found !== undefined && differences.length === 0) return [];
    const action = await this.#attempt(label, () => section.set({ wanted, found, differences }, this.#planning));
    return action === undefined
      ? []
      : [{ ...action, kind: found === undefined ? "create" : "update", label, differences }];
  }

  async #deletions(sections: readonly Section[]): Promise<Change[]> {
    const changes: Change[] = [];
    for (const section of sections) {
      for (const [label, found] of ranked(section, this.#planning.found(section)).reverse()) {
        const action = this.#pruned.has(label)
          ? await this.#attempt(label, () => section.remove(found, this.#planning))
          : undefined;
        if (action !== undefined) changes.push({ ...action, kind: "delete", label, differences: [] });
      }
    }
    return changes;
  }

  async #attempt(label: string, plan: () => Action | Promise<Action>): Promise<Action | undefined> {
    try {
      return await plan();
    } catch (thrown) {
      this.#conflicts.push(problemOf(this.#file, label, thrown));
      return undefined;
    }
  }
}

const ranked = (section: Section, entries: ReadonlyMap<string, unknown>): [string, unknown][] =>
  [...entries].sort(([, a], [, b]) => (section.rank?.(a) ?? 0) - (section.rank?.(b) ?? 0));
