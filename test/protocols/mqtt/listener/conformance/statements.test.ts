import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { citedIds, DEVIATIONS, STATEMENTS, UNTESTED } from "./statements.ts";

const FOLDER = new URL("../../", import.meta.url);

const files = readdirSync(FOLDER, { recursive: true, encoding: "utf8" }).filter((file) => file.endsWith(".test.ts"));
const tested = files.flatMap((file) => citedIds(readFileSync(new URL(file, FOLDER), "utf8")));
const excused = Object.values(UNTESTED).flatMap(citedIds);
const all = citedIds(STATEMENTS);

const except = (ids: string[], others: string[]): string[] => ids.filter((id) => !others.includes(id));

test("the table has as many statements as the appendices of the standards", () => {
  const counts = ["v3", "v5"].map((version) => new Set(all.filter((id) => id.startsWith(version))).size);
  assert.deepEqual(counts, [141, 251]);
});

test("every statement has either a test or a reason", () => {
  assert.deepEqual(except(all, tested).sort(), excused.toSorted());
});

test("tests cite only statements that exist, and deviations only tested ones", () => {
  assert.deepEqual(except(tested, all), []);
  assert.deepEqual(except(Object.values(DEVIATIONS).flatMap(citedIds), tested), []);
});
