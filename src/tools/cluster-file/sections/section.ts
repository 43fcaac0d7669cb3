import { allows, type Operation, type Permission, type Resource } from "../../../base/access/access.ts";
import { QuireError } from "../../../base/errors.ts";
import type { Caller, Quire, TopicDescription } from "../../../client/index.ts";
import type { Difference, Shape } from "../format/shapes.ts";

/** The cluster as one caller sees it. */
export interface Cluster {
  readonly quire: Quire;
  readonly caller: Caller;
  /** All sections of this build. */
  readonly sections: readonly Section[];
  may(permission: Permission): boolean;
  /** Calls each function once, and returns the same result afterwards. */
  once<Result>(make: (quire: Quire) => Result): Result;
}

export async function clusterOf(quire: Quire, sections: readonly Section[]): Promise<Cluster> {
  const caller = await quire.security.caller();
  const results = new Map<unknown, unknown>();
  return {
    quire,
    caller,
    sections,
    may: (permission) => caller.unrestricted || allows(caller.rules, permission),
    once<Result>(make: (quire: Quire) => Result): Result {
      return results.getOrInsertComputed(make, () => make(quire)) as Result;
    },
  };
}

/** Both maps have the objects by their label. */
export interface Planning extends Cluster {
  readonly prunes: boolean;
  /** The folder of the file. */
  readonly folder: string;
  /** The variables that may hold passwords. Undefined if no password is to be set. */
  readonly environment: NodeJS.ProcessEnv | undefined;
  wanted<Entry, Found extends Entry>(section: Section<Entry, Found>): ReadonlyMap<string, Entry>;
  found<Entry, Found extends Entry>(section: Section<Entry, Found>): ReadonlyMap<string, Found>;
}

export interface Action {
  readonly needs: readonly Permission[];
  /** A sentence for each way in which the action deletes or endangers data. */
  readonly losses?: readonly string[];
  /** Whether the action waits for the other sections to create their objects. */
  readonly isLate?: boolean;
  /** Checks what needs the permissions or secrets of the action, and changes nothing. @throws QuireError */
  rehearse?(): unknown;
  run(): Promise<unknown>;
  /** The topic as it was before, if the action takes effect only after `run`, as a change of quorums does. */
  readonly changedTopic?: TopicDescription;
}

export interface Comparison<Entry, Found> {
  readonly wanted: Entry;
  readonly found: Found | undefined;
  readonly differences: readonly Difference[];
}

/**
 * One list of a cluster file. `Entry` is an object in the file, and `Found` is one in the cluster. Only `Action.run`
 * changes the cluster.
 */
export interface Section<Entry = unknown, Found extends Entry = Entry> {
  readonly key: string;
  readonly description: string;
  readonly shape: Shape<Entry>;
  /** The permissions without which the list may be incomplete. */
  readonly toSeeAll: readonly Permission[];
  /** The sections of the objects that `uses` and `keeps` name. */
  readonly refersTo?: readonly Section[];
  /** Whether the order of the entries has a meaning. */
  readonly isOrdered?: true;
  /** Whether an export leaves the section out if it is empty. */
  readonly isRare?: true;
  /** The labels of the objects in other sections that pruning always spares. */
  readonly neverPruned?: readonly string[];
  /** Identifies an object among those of all sections, in words for people. */
  label(entry: Entry): string;
  /** Checks what needs no cluster. @throws QuireError */
  check(entry: Entry): void;
  list(cluster: Cluster): Promise<readonly Found[]>;
  /** Whether Quire manages the object. It is then neither exported nor pruned. */
  isInternal?(found: Found): boolean;
  /** Whether an internal object is exported nevertheless. */
  hasOwnSettings?(found: Found): boolean;
  /** Returns the labels of the objects that this one cannot outlive. They must exist. */
  uses?(entry: Entry, planning: Planning): readonly string[];
  /** Returns the labels of the objects that pruning spares while this one exists. */
  keeps?(entry: Entry): readonly string[];
  /** Returns the label of the object that the cluster creates together with this one. */
  createsWith?(entry: Entry): string;
  /** Returns the label of the object that the cluster deletes together with this one. */
  deletesWith?(found: Found): string | undefined;
  /** Returns the labels of the queue groups that objects of this section serve, but have not created. */
  attachedGroups?(cluster: Cluster): Promise<readonly string[]>;
  /** Corrects the differences where settings have defaults, or depend on each other. */
  compare?(comparison: Comparison<Entry, Found> & { readonly found: Found }, planning: Planning): readonly Difference[];
  /** Returns the entry without the settings that must wait for the objects of other sections, if it has any. */
  interim?(wanted: Entry, found: Found | undefined): Entry | undefined;
  /** Objects with a lower rank are set earlier, and deleted later. */
  rank?(entry: Entry): number;
  /** Called in the order in which the actions run. @throws QuireError if the cluster would refuse the change */
  set(comparison: Comparison<Entry, Found>, planning: Planning): Action | Promise<Action>;
  remove(found: Found, planning: Planning): Action | Promise<Action>;
}

export const may = (operation: Operation, resource: Resource, name = ""): Permission => ({ operation, resource, name });

/** The error gets the line of this setting. */
export function refuseSetting(setting: string, problem: string): never {
  throw new QuireError("INVALID_SETTING", `${setting} ${problem}`, { details: { setting } });
}
