/** The manual's table of feature levels. The rest of its page is written by hand. */
import { features, LEVEL_HISTORY } from "../../src/base/feature-level.ts";
import { code, type Page, pageWithTable, table } from "./page.ts";

const PLACE = { path: "docs/reference/feature-levels.md", source: "src/base/feature-level.ts" };

function addsOf(level: number): string {
  const byArea = new Map<string, string[]>();
  for (const feature of Object.values(features)) {
    if (feature.level !== level || feature.adds === undefined) continue;
    const [area, text] = feature.adds;
    byArea.getOrInsert(area, []).push(text);
  }
  return [...byArea].map(([area, texts]) => `**${area}:** ${texts.join("; ")}.`).join("<br>");
}

export function featureLevelsPage(): Page {
  const rows = LEVEL_HISTORY.map(({ release, firstCommit }, at) => [
    String(at + 1),
    `${release} (${code(firstCommit)})`,
    addsOf(at + 1) || "The original formats.",
  ]);
  return pageWithTable(PLACE, table(["Level", "Release (first commit)", "Adds"], rows));
}
