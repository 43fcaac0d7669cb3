import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { blocksOf } from "../../../support/guide.ts";

/** Blocks in any other language are programs. */
const NOT_PROGRAMS = ["", "sh", "text", "json", "yaml", "properties", "sql"];
/** test/system/http-guide.test.ts runs these beside the shell commands of their page. */
const RUN_AS_COMMANDS = ['Guide("docs/build/http.md", "php")', 'Guide("docs/build/http.md", "ruby")'];

const filesIn = (folder: string, ending: string): string[] =>
  readdirSync(folder, { recursive: true, encoding: "utf8" })
    .filter((file) => file.endsWith(ending))
    .map((file) => `${folder}/${file.replaceAll("\\", "/")}`);

test("every guide with programs has a test that runs all of them", () => {
  const guides = ["start", "build", "move-in", "operate"].flatMap((folder) => filesIn(`docs/${folder}`, ".md"));
  const needed = ["README.md", ...guides].flatMap((page) =>
    blocksOf(page)
      .filter(({ language }) => !NOT_PROGRAMS.includes(language))
      .map(({ language }) => (language === "ts" ? `Guide("${page}")` : `Guide("${page}", "${language}")`)),
  );
  const tests = [...filesIn("test", ".ts"), ...filesIn("python/tests", ".py")]
    .map((file) => readFileSync(file, "utf8"))
    .filter((source) => /\.(assertAllRun|assert_all_run)\(\)/.test(source));

  const missing = [...new Set(needed)].filter(
    (call) => !RUN_AS_COMMANDS.includes(call) && !tests.some((source) => source.includes(call)),
  );

  assert.ok(needed.length > 0);
  assert.deepEqual(missing, [], `write a test with ${missing.join(" and ")}, like those in test/manual/programs`);
});
