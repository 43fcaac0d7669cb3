import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { settingNames, settings } from "../../src/config/settings.js";

const pages = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "deploy/README.md", "proto/README.md"].concat(
  ["docs", "examples", "src", "test"].flatMap((folder) => readdirSync(folder, { recursive: true, encoding: "utf8" }).map((file) => join(folder, file))),
);

test("docs/command-line.md lists every setting as the code declares it", () => {
  const page = readFileSync("docs/command-line.md", "utf8").split("\n");
  const rows = settingNames.map((name) => {
    const { doc, accepts, default: preset, show } = settings[name] as { doc: string; accepts: string; default: unknown; show(value: unknown): string };
    return `| \`${name}\` | ${doc} | ${accepts.replaceAll("|", "\\|")} | ${show(preset) || "–"} |`;
  });
  assert.deepEqual(
    page.filter((line) => /^\| `[\w.]+` \|/.test(line)),
    rows,
  );
});

test("every link in a page leads to an existing file", () => {
  const broken = pages
    .filter((page) => page.endsWith(".md"))
    .flatMap((page) => {
      const targets = [...readFileSync(page, "utf8").matchAll(/\]\((?!https?:)([^)#\s]+)[^)]*\)/g)].map(([, target = ""]) => target);
      return targets.filter((target) => !existsSync(join(dirname(page), target))).map((target) => `${page}: ${target}`);
    });
  assert.deepEqual(broken, []);
});
