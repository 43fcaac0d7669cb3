import assert from "node:assert/strict";
import { pbkdf2, randomBytes, randomUUID } from "node:crypto";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { World } from "./world.ts";

const FORBIDDEN: readonly (readonly [string, () => unknown])[] = [
  ["Date.now", () => Date.now()],
  ["new Date()", () => new Date()],
  ["Date()", () => Date()],
  ["setTimeout", () => setTimeout(() => undefined, 0)],
  ["setInterval", () => clearInterval(setInterval(() => undefined, 1))],
  ["setImmediate", () => setImmediate(() => undefined)],
  ["timers/promises", () => sleep(0)],
  ["performance.now", () => performance.now()],
  ["process.hrtime", () => process.hrtime()],
  ["process.uptime", () => process.uptime()],
  ["AbortSignal.timeout", () => AbortSignal.timeout(1)],
  ["Math.random", () => Math.random()],
  ["crypto.randomUUID", () => crypto.randomUUID()],
  ["crypto.getRandomValues", () => crypto.getRandomValues(new Uint8Array(1))],
  ["an imported randomUUID", () => randomUUID()],
];

for (const [name, use] of FORBIDDEN) {
  test(`${name} throws while a simulation runs, and works before and after`, async () => {
    use();
    const world = new World({ seed: 1 });
    world.after(1, "use", () => void assert.throws(use, /in a simulation/));
    await world.run(2);
    use();
  });
}

test("a seed determines the secrets of its run, and a password is hashed within the event", async () => {
  const hashOf = async (seed: number): Promise<string> => {
    const world = new World({ seed });
    let hash = "";
    world.after(1, "hash", () =>
      pbkdf2("word", randomBytes(16), 4_096, 32, "sha256", (_, key) => (hash = key.toString("hex"))),
    );
    await world.run(2);
    return hash;
  };
  assert.match(await hashOf(1), /^\w{64}$/);
  assert.equal(await hashOf(1), await hashOf(1));
  assert.notEqual(await hashOf(1), await hashOf(2));
  assert.notDeepEqual(randomBytes(16), randomBytes(16));
});

test("a real timer from before the run may read the clock", async () => {
  const world = new World({ seed: 1 });
  let nowMs = 0;
  setTimeout(() => (nowMs = Date.now()));
  const repeat = (): void => void (nowMs === 0 && world.after(0, "wait", repeat));
  repeat();
  await world.run(1);
  assert.ok(nowMs > 0);
});

test("dates that do not depend on the current time can be created", async () => {
  const world = new World({ seed: 1 });
  world.after(1, "use", () => {
    assert.equal(new Date(0).toISOString(), "1970-01-01T00:00:00.000Z");
    assert.equal(Date.UTC(1970, 0, 1), 0);
    assert.ok(new Date(5) instanceof Date);
  });
  await world.run(2);
});

test("after a failed run, clocks and timers work again", async () => {
  const world = new World({ seed: 1 });
  world.after(1, "fail", () => assert.fail("it"));
  await assert.rejects(world.run(2), { message: "it" });
  assert.ok(Date.now() > 0);
  await new Promise((resolve) => setTimeout(resolve, 0));
});
