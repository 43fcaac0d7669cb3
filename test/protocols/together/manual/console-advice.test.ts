import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { adviceOf } from "../../../../src/console/web/model/advice.ts";

const sourcesOf = (pattern: RegExp): string[] =>
  readdirSync("src", { recursive: true, encoding: "utf8" })
    .filter((file) => pattern.test(file.replaceAll("\\", "/")))
    .map((file) => readFileSync(`src/${file}`, "utf8"));

test("the console offers every command that a problem advises, except those that need a broker's machine or a choice between two clusters", () => {
  const remedies = sourcesOf(/(statistics\/problems\/.*|-problems)\.ts$/).flatMap(
    (source) => source.replaceAll("\\`", "`").match(/`quire [^`]+`/g) ?? [],
  );
  // Only a browser can load the pages of protocols.
  const ofProtocols = sourcesOf(/^protocols\/.*-pages\.tsx$/).flatMap(
    (source) => source.match(/(?<=^ +")[a-z -]+(?=": \()/gm) ?? [],
  );
  const unknown = new Set(remedies.filter((remedy) => adviceOf({ remedy }, ofProtocols).length === 0));
  const commands = [...unknown].map((command) =>
    command.replace(/\$\{topic\}/, "TOPIC").replace(/\$\{first\.folder\}/, "FOLDER"),
  );
  assert.deepEqual(commands.sort(), [
    "`quire certs renew --authority`",
    "`quire certs renew`",
    "`quire doctor lost-records FOLDER`",
    "`quire doctor`",
    "`quire restore --attach --take-over`",
    "`quire topic promote TOPIC`",
  ]);
});
