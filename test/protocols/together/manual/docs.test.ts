import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { referencePages } from "../../../../scripts/docs/reference-pages.js";

const pages = [
  "README.md",
  "CHANGELOG.md",
  "CONTRIBUTING.md",
  "SECURITY.md",
  "deploy/README.md",
  "proto/README.md",
].concat(
  ["docs", "examples", "src", "test"].flatMap((folder) =>
    readdirSync(folder, { recursive: true, encoding: "utf8" }).map((file) => join(folder, file)),
  ),
);

test("the generated pages of the manual are up to date", () => {
  const outdated = referencePages().filter(
    ({ path, text }) => !existsSync(path) || readFileSync(path, "utf8") !== text,
  );
  assert.ok(outdated.length === 0, `run \`npm run docs\` to update ${outdated.map(({ path }) => path).join(", ")}`);
});

test("every link in a page leads to an existing file", () => {
  const broken = pages
    .filter((page) => page.endsWith(".md"))
    .flatMap((page) => {
      const targets = [...readFileSync(page, "utf8").matchAll(/\]\((?!https?:)([^)#\s]+)[^)]*\)/g)].map(
        ([, target = ""]) => target,
      );
      return targets.filter((target) => !existsSync(join(dirname(page), target))).map((target) => `${page}: ${target}`);
    });
  assert.deepEqual(broken, []);
});

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(page: string): string[] {
  const prose = readFileSync(page, "utf8").replace(/^```.*?^```/gms, "");
  return [...prose.matchAll(/^#+ (.*)/gm)].map(([, heading = ""]) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, "")
      .replaceAll(" ", "-"),
  );
}

test("every link to a heading leads to an existing one", () => {
  const broken = pages
    .filter((page) => page.endsWith(".md"))
    .flatMap((page) =>
      [...readFileSync(page, "utf8").matchAll(/\]\((?!https?:)([^)#\s]+\.md)?#([^)]+)\)/g)]
        .filter(
          ([, target, anchor = ""]) =>
            !anchorsOf(target === undefined ? page : join(dirname(page), target)).includes(anchor),
        )
        .map(([link]) => `${page}: ${link}`),
    );
  assert.deepEqual(broken, []);
});

test("a newcomer can read the README, concepts, client and queues in half an hour", () => {
  const text = ["README.md", "docs/start/concepts.md", "docs/build/typescript.md", "docs/build/jobs.md"]
    .map((page) => readFileSync(page, "utf8"))
    .join("\n");
  const words = text.trim().split(/\s+/).length;
  assert.ok(
    words <= 7_500,
    `these pages have ${words} words; the limit is 7,500. Move rare cases to docs/reference/client.md`,
  );
});
