import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { QuireError } from "../../../../src/base/errors.ts";
import { Closed as AmqpClosed } from "../../amqp/support/raw-client.ts";
import { Closed as MqttClosed } from "../../mqtt/support/raw-client.ts";
import { type Path, paths } from "./paths.ts";
import { startStage } from "./stage.ts";

async function unlessRefused<Result>(act: () => Result): Promise<Awaited<Result> | undefined> {
  try {
    return await act();
  } catch (error) {
    if (error instanceof MqttClosed || (error instanceof AmqpClosed && error.replyCode === 403)) return undefined;
    if (error instanceof QuireError && error.reason === "PERMISSION_DENIED") return undefined;
    throw error;
  }
}

const rulesOf = ({ needs, setUp = [] }: Path): string[] => [...needs, ...setUp];

async function arrives(path: Path, ...denials: string[]): Promise<boolean> {
  await using stage = await startStage([...rulesOf(path), ...denials]);
  const outcome = await unlessRefused(async () => {
    const { send, arrived } = await path.open(stage);
    await send?.();
    await stage.settle();
    return await arrived();
  });
  return outcome === true;
}

async function checkWithdrawal(path: Path, rule: string, how: "denied" | "removed"): Promise<void> {
  await using stage = await startStage(rulesOf(path));
  const { shop, settle, suspended } = stage;
  const what = `${rule} is ${how} later`;
  const { send, arrived } = await path.open(stage);
  await (how === "denied" ? shop.addRules(`deny ${rule}`) : shop.removeRules(rule));
  const answer = await unlessRefused(() => send?.());
  await settle();
  assert.notEqual(await unlessRefused(arrived), true, what);
  if (path.route === undefined) return;

  assert.match((await suspended()).join(), /its author shop may not/, what);
  await (how === "denied" ? shop.removeRules(`deny ${rule}`) : shop.addRules(rule));
  if (path.route === "nacks") {
    assert.equal(answer, false, what);
    await send?.();
  }
  await settle();
  assert.deepEqual([await arrived(), await suspended()], [true, []], `${what}, and restored`);
}

for (const [name, path] of Object.entries(paths)) {
  test(`${name} works only while its user has the permissions`, async () => {
    assert.equal(await arrives(path), true, "all is allowed");
    for (const rule of [...path.needs, ...(path.implied ?? [])]) {
      assert.equal(await arrives(path, `deny ${rule}`), false, `${rule} is denied`);
      await checkWithdrawal(path, rule, path.needs.includes(rule) ? "removed" : "denied");
    }
  });
}

test("the manual lists the same paths", () => {
  const table = /^\| Path \|.*?\n\n/ms.exec(readFileSync("docs/reference/security.md", "utf8"))?.[0] ?? "";
  const listed = [...table.matchAll(/^\| (.+?) \|/gm)].slice(2).map(([, name]) => name);
  assert.deepEqual(listed, [...new Set(Object.keys(paths).map((name) => name.split(":")[0]))]);
});
