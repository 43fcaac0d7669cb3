import { posix } from "node:path";
import { stateKinds } from "../../src/installed/state-kinds.ts";
import type { StateKind } from "../../src/tools/state-kinds/state-kind.ts";
import { type Page, page, table } from "./page.ts";

/** The links in the title of a kind are relative to this page. */
const BACKUP_REFERENCE = "docs/reference/backup.md";

const withProjectLinks = (title: string): string =>
  title.replaceAll(/\]\(([^)#]*)/g, (_, target: string) => {
    const path = target === "" ? BACKUP_REFERENCE : posix.join(posix.dirname(BACKUP_REFERENCE), target);
    return `](${path}`;
  });

function cellOf(handling: StateKind["backup" | "mirror" | "definition"]): string {
  return "copied" in handling
    ? ["yes", handling.copied].filter(Boolean).join(", ")
    : ["no", handling.omitted].filter(Boolean).join("; ");
}

export function storedStatePage(): Page {
  const rows = stateKinds.map(({ name, title = name, backup, mirror, definition }) => [
    withProjectLinks(title),
    ...[backup, mirror, definition].map(cellOf),
  ]);
  return page({ path: "docs/reference/stored-state.md", title: "Stored state" }, [
    "This table lists every kind of state that a cluster stores, and whether a [backup](docs/operate/backup.md), " +
      "a [mirror](docs/operate/mirror.md) and an [export](docs/operate/cluster-file.md) include it.",
    table(["State", "Backup", "Mirror", "Export"], rows),
  ]);
}
