import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { referencePages } from "../../../../scripts/docs/reference-pages.ts";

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

test("a newcomer can read the README, the first steps, concepts, client and jobs in half an hour", () => {
  const text = ["../README", "start/first-steps", "start/concepts", "build/typescript", "build/jobs"]
    .map((page) => readFileSync(`docs/${page}.md`, "utf8"))
    .join("\n");
  const words = text.trim().split(/\s+/).length;
  assert.ok(words <= 7_500, `these pages have ${words} words; the limit is 7,500. Move rare cases to docs/reference`);
});

test("the index links to every page of the manual", () => {
  const index = readFileSync("docs/README.md", "utf8");
  const missing = readdirSync("docs", { recursive: true, encoding: "utf8" })
    .map((file) => file.replaceAll("\\", "/"))
    .filter((file) => file.endsWith(".md") && file !== "README.md" && !index.includes(`](${file})`));
  assert.deepEqual(missing, [], `add ${missing.join(", ")} to docs/README.md`);
});

/** The items of a page's lists, each with its continuation lines and nested items. */
function listItemsOf(page: string): string[] {
  const text = readFileSync(page, "utf8").replaceAll("\r\n", "\n");
  return text.match(/^- .*(?:\n(?!- ).+)*/gm) ?? [];
}

/** The titles of the tests in a file, with "…" for each computed part. */
function titlesIn(file: string): string[] {
  if (!existsSync(file)) return [];
  const calls = readFileSync(file, "utf8").matchAll(/^ *(?:test|testEveryStep|claim|step)\(\s*(["`])(.+?)\1,/gm);
  return [...calls].map(([, , title = ""]) => title.replace(/\$\{.*?\}/g, "…"));
}

test("every guarantee names a test, and every named test exists", () => {
  const guarantees = listItemsOf("docs/start/guarantees.md");
  assert.ok(guarantees.length > 0);
  const problems = guarantees.flatMap((guarantee) => {
    const [claim, ...tests] = guarantee.split("\n");
    if (tests.length === 0) return [`no test is named for: ${claim}`];
    return tests
      .filter((line) => {
        const [, file = "", title = ""] = /^ {2}- `(.+?)`: `(.+)`$/.exec(line) ?? [];
        return !titlesIn(file).includes(title);
      })
      .map((line) => `no such test: ${line}`);
  });
  assert.deepEqual(problems, []);
});

test("every entry of the changelog has at most 240 characters", () => {
  const entries = listItemsOf("CHANGELOG.md");
  assert.ok(entries.length > 0);
  assert.deepEqual(
    entries.filter((entry) => entry.length > 240),
    [],
  );
});
