import { shortened } from "../../base/shown.ts";
import { printable } from "../../base/text/printable.ts";
import { inlineYaml } from "../../tools/cluster-file/format/inline-yaml.ts";
import type { Plan } from "../../tools/cluster-file/plan-changes.ts";

const SIGNS = { create: "+", update: "~", delete: "-" };
const UNLISTED_MAX = 5;

const valueText = (value: unknown): string => (value === undefined ? "none" : shortened(inlineYaml(value)));

export function planLines({ changes, unlisted }: Plan): string[] {
  const lines = changes.flatMap(({ kind, label, differences, losses = [] }) => [
    `${SIGNS[kind]} ${label}`,
    ...differences.map(({ setting, before, after }) => `    ${setting}: ${valueText(before)} -> ${valueText(after)}`),
    ...losses.map((loss) => `    ! ${loss}`),
  ]);
  const rest = unlisted.length > UNLISTED_MAX ? ` and ${unlisted.length - UNLISTED_MAX} more` : "";
  if (unlisted.length > 0)
    lines.push(`Not in the file, and kept: ${unlisted.slice(0, UNLISTED_MAX).join(", ")}${rest}.`);
  return lines.map((line) => printable(line));
}

/** Scripts depend on the names of the fields. */
export const planJson = ({ changes, conflicts, unlisted, warning }: Plan): object => ({
  changes: changes.map(({ kind, label, differences, losses = [] }) => ({ kind, object: label, differences, losses })),
  conflicts,
  unlisted,
  warning,
});
