/**
 * The keys in the store: `topics/TOPIC_ID/PARTITION/FIRST-LAST_CLUSTER_GENERATION-TERM-NUMBER.KIND`. No name is used
 * for two contents.
 */

/** A page is stored twice, because no replica could repair it. */
export type ObjectKind = "log" | "page" | "page-copy" | "manifest";

/** Orders the writes to a partition's folder. `number` rises with those of one leader. */
export interface WriteId {
  readonly generation: number;
  readonly term: number;
  readonly number: number;
}

export interface ObjectName extends WriteId {
  readonly kind: ObjectKind;
  readonly clusterId: string;
  readonly first: number;
  readonly last: number;
}

const NAME = /^(\d{16})-(\d{16})_([\w-]+)_(\d+)-(\d+)-(\d+)\.(log|page|page-copy|manifest)$/;
const padded = (index: number): string => String(index).padStart(16, "0");

/** Has an object for each topic that is being deleted, named by its id. */
export const DELETED_FOLDER = "deleted";

export const topicFolder = (topicId: string): string => `topics/${topicId}`;
export const partitionFolder = (topicId: string, partition: number): string => `${topicFolder(topicId)}/${partition}`;

/** Manifests have a folder of their own, so that they can be found without listing the history. */
export const keyOf = (folder: string, name: string): string =>
  `${name.endsWith(".manifest") ? manifestFolder(folder) : folder}/${name}`;
export const manifestFolder = (folder: string): string => folder.replace(/^topics/, "manifests");

export const nameOf = ({ first, last, clusterId, generation, term, number, kind }: ObjectName): string =>
  `${padded(first)}-${padded(last)}_${clusterId}_${generation}-${term}-${number}.${kind}`;

/** Returns the names under which a part is stored. */
export const copiesOf = ({ name, level }: { readonly name: string; readonly level: number }): string[] =>
  level === 0 ? [name] : [name, `${name}-copy`];

/** Returns undefined for a file that no broker has written. */
export function parseName(name: string): ObjectName | undefined {
  const [, first, last, clusterId, generation, term, number, kind] = NAME.exec(name) ?? [];
  if (clusterId === undefined) return undefined;
  return {
    first: Number(first),
    last: Number(last),
    clusterId,
    generation: Number(generation),
    term: Number(term),
    number: Number(number),
    kind: kind as ObjectKind,
  };
}

export const compareWrites = (a: WriteId, b: WriteId): number =>
  a.generation - b.generation || a.term - b.term || a.number - b.number;
