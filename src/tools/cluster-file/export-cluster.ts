import type { Quire } from "../../client/index.ts";
import type { StateKind } from "../state-kinds/state-kind.ts";
import { inlineYaml } from "./format/inline-yaml.ts";
import { clusterOf } from "./sections/section.ts";
import { isListable, partialView, sectionsOf } from "./sections/sections.ts";

export interface Export {
  readonly sections: Readonly<Record<string, readonly object[]>>;
  /** Says why the sections may be incomplete. */
  readonly warning: string | undefined;
}

const LINE_LENGTH_MAX = 120;

/** Equal clusters give equal results. Only the fields of the shapes are written, and none of them holds a secret. */
export async function exportCluster(quire: Quire, kinds: readonly StateKind[]): Promise<Export> {
  const cluster = await clusterOf(quire, sectionsOf(kinds));
  const sections: Record<string, object[]> = {};
  for (const section of cluster.sections.filter((each) => isListable(each, cluster))) {
    const own = (await section.list(cluster)).filter(
      (found) => !section.isInternal?.(found) || section.hasOwnSettings?.(found),
    );
    if (section.isRare && own.length === 0) continue;
    const labelled = [...new Map(own.map((found) => [section.label(found), found]))];
    if (!section.isOrdered) labelled.sort(([a], [b]) => (a < b ? -1 : 1));
    sections[section.key] = labelled.map(([, found]) => section.shape.write(found) as object);
  }
  return { sections, warning: partialView(cluster.sections, cluster) };
}

export function exportText({ sections, warning }: Export): string {
  const parts = Object.entries(sections).map(([key, entries]) =>
    entries.length === 0 ? `${key}: []` : `${key}:\n${entries.map(entryText).join("\n")}`,
  );
  return [...(warning === undefined ? [] : [`# ${warning}\npartial: true`]), ...parts].join("\n\n");
}

function entryText(entry: object): string {
  const line = `  - ${inlineYaml(entry)}`;
  const fields = Object.entries(entry).map(([name, value]) => `${name}: ${inlineYaml(value)}`);
  return line.length <= LINE_LENGTH_MAX ? line : `  - ${fields.join("\n    ")}`;
}
