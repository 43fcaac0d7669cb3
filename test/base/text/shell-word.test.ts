import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { servedQueueCommand } from "../../../src/base/queues/served-queue-guards.ts";
import { shellWord } from "../../../src/base/text/shell-word.ts";

test("a shell reads an odd name as it is, and a sentence gets no backquote or control character", () => {
  const names = ["Bob's", '"$HOME"', "a`b'c\\n", "two\nlines", "\u202eä1", "=ls", "*", ""];
  const words = names.map(shellWord).join(" ");
  assert.doesNotMatch(words, /[`\p{C}]/u);
  const printed = execFileSync("bash", ["-c", `printf '%s\\0' ${words}`], { encoding: "utf8" });
  assert.deepEqual(printed.split("\0").slice(0, -1), names);
});

test("a name with a zero byte is not cut to the name of something else", () => {
  assert.equal(shellWord("orders\0x"), String.raw`$'orders\xef\xbf\xbdx'`);
});

test("a queue or virtual host that begins with a dash is not read as an option", () => {
  assert.equal(servedQueueCommand("purge", { vhost: "-a", name: "-b" }), "quire amqp queue purge --vhost=-a -- -b");
});
