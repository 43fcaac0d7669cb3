import { existsSync, readdirSync } from "node:fs";
import type { DifferenceList } from "../../test/support/finder/difference.ts";
import { type Page, page, table } from "./page.ts";

const TESTS = new URL("../../test/", import.meta.url);

/** The lists are looked up, because a protocol's tests are removed together with it. */
const LISTS: readonly DifferenceList[] = await Promise.all(
  readdirSync(TESTS)
    .sort()
    .map((folder) => new URL(`${folder}/original/differences.ts`, TESTS))
    .filter((file) => existsSync(file))
    .map(async (file) => (await import(file.href)).DIFFERENCES),
);

const linkTo = ({ title }: DifferenceList): string => `[${title}](#${title.toLowerCase().replaceAll(" ", "-")})`;

export function differencesPage(): Page {
  const sections = LISTS.flatMap(({ title, introduction, rows }) => [
    `## ${title}`,
    introduction,
    table(
      ["Area", "In Quire", "Reason"],
      rows.map(({ area, inQuire, reason }) => [area, inQuire, reason]),
    ),
  ]);
  return page({ path: "docs/reference/differences.md", title: "Differences from the originals" }, [
    "A generator (`test/support/finder` in the repository) sends the same random operations to Quire and to the " +
      "broker that it replaces, and compares the answers. It fails on any difference that is not on this page. " +
      "The wording of errors and the form of generated ids are not compared.",
    `It is a complete list for looking things up: ${LISTS.map(linkTo).join(", ")}. Before a move, read the guides in ` +
      "[the manual](docs/README.md), which name the few differences that matter to most applications.",
    ...sections,
  ]);
}
