/** The result of an import, for people. */
import { IMPORT_OUTCOMES, type ImportEntry, type ImportOutcome } from "../../base/import-entry.ts";
import { printable } from "../../base/text/printable.ts";
import { plural, table } from "./print.ts";

/** The objects that are named for one reason. */
const NAMED_MAX = 20;

const SECTIONS: readonly (readonly [title: string, outcomes: readonly ImportOutcome[]])[] = [
  ["Carried over in part:", ["created", "exists"]],
  ["Not carried over:", ["skipped"]],
  ["In conflict with the cluster, which keeps its own:", ["conflict"]],
  ["Refused:", ["failed"]],
];

export function importText(
  entries: readonly ImportEntry[],
  { isDryRun, isVerbose }: Readonly<Record<"isDryRun" | "isVerbose", boolean>>,
): string {
  const rows = [...Map.groupBy(entries, ({ kind }) => kind)].map(([kind, own]) => [
    kind,
    ...IMPORT_OUTCOMES.map((outcome) => own.filter((entry) => entry.outcome === outcome).length || "-"),
  ]);
  const created = entries.filter(({ outcome }) => outcome === "created");
  const sections = SECTIONS.flatMap(([title, outcomes]) => {
    const byReason = Map.groupBy(
      entries.filter(({ outcome, reason }) => reason !== "" && outcomes.includes(outcome)),
      ({ reason }) => reason,
    );
    return byReason.size === 0
      ? []
      : [
          title,
          ...[...byReason].flatMap(([reason, own]) => [...names(own, isVerbose), `    ${printable(reason)}`]),
        ].join("\n");
  });
  return [
    ...(rows.length === 0
      ? []
      : [table(["KIND", isDryRun ? "TO CREATE" : "CREATED", "EXISTING", "CONFLICT", "SKIPPED", "REFUSED"], rows)]),
    ...(isVerbose && created.length > 0
      ? [[isDryRun ? "To create:" : "Created:", ...names(created, true)].join("\n")]
      : []),
    ...sections,
    isDryRun
      ? `${plural(created.length, "object")} would be created. Nothing was changed.`
      : `Created ${plural(created.length, "object")}.`,
  ].join("\n\n");
}

function names(entries: readonly ImportEntry[], isVerbose: boolean): string[] {
  const shown = isVerbose ? entries : entries.slice(0, NAMED_MAX);
  const lines = shown.map(({ kind, vhost, name }) =>
    printable(`  ${kind} ${name}${vhost === "" ? "" : ` in ${vhost}`}`),
  );
  return shown.length < entries.length
    ? [...lines, `  and ${entries.length - shown.length} more, which --verbose lists`]
    : lines;
}
