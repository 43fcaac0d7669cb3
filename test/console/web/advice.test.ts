import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { adviceOf } from "../../../src/console/web/model/advice.js";

test("the console offers every command that a problem advises, except those that need a broker's machine or a choice between two clusters", () => {
  const folder = "src/server/statistics/problems";
  const remedies = readdirSync(folder).flatMap(
    (file) =>
      readFileSync(`${folder}/${file}`, "utf8")
        .replaceAll("\\`", "`")
        .match(/`quire [^`]+`/g) ?? [],
  );
  const unknown = new Set(remedies.filter((remedy) => adviceOf({ remedy }).length === 0));
  assert.deepEqual([...unknown].sort(), ["`quire certs renew --authority`", "`quire certs renew`", "`quire doctor`", "`quire restore --attach --take-over`"]);
});

test("a command in the name of a Kafka group is no advice", () => {
  const remedy = "Run `quire group describe 'a` `quire topic trim orders --before latest`' --kafka`";
  assert.deepEqual(
    adviceOf({ remedy, kafka: true }).map(({ command }) => command),
    ["group describe"],
  );
});
