import { sumOf } from "../../base/algorithms/sum-of.ts";
import { printable } from "../../base/text/printable.ts";
import { type PartField, type PartReport, partsOf } from "../../tools/backup/backup-part.ts";
import { chunksOf, filesIn, type Manifest } from "../../tools/backup/manifest.ts";
import type { StateKind } from "../../tools/state-kinds/state-kind.ts";

/** The facts about a backup that `create` and `list` print. */
export function summaryOf(manifest: Manifest, kinds: readonly StateKind[]) {
  const { id, timeMs, clusterId, topics, writtenBytes, mqtt } = manifest;
  const chunks = topics.flatMap(({ partitions }) => partitions.flatMap(chunksOf));
  const records = sumOf(chunks, (chunk) => chunk.records);
  const bytes = sumOf([...chunks, ...filesIn(mqtt)], (file) => file.bytes);
  return {
    id,
    timeMs,
    clusterId,
    topics: topics.map(({ name }) => name),
    records,
    bytes,
    writtenBytes,
    ...factsOf(partReports(manifest, kinds)),
  };
}

export const partReports = (manifest: Manifest, kinds: readonly StateKind[]) =>
  partsOf(kinds).flatMap((part) => {
    const report = part.summary?.(manifest);
    return report === undefined ? [] : { field: part.field, report };
  });

export const factsOf = (
  parts: readonly { readonly field: PartField; readonly report?: PartReport }[],
): Partial<Record<PartField, object>> =>
  Object.fromEntries(parts.flatMap(({ field, report }) => (report === undefined ? [] : [[field, report.facts]])));

export const timeText = (timeMs: number): string => new Date(timeMs).toISOString();

/** Returns one paragraph, or none without items. */
export const leftOutText = (heading: string, items: readonly string[] = []): string[] =>
  items.length === 0 ? [] : [[`${heading}:`, ...items.map((item) => `- ${printable(item)}`)].join("\n")];
