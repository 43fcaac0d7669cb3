/** `TEST_DAMAGE_SEEDS=1..500` searches further. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { DiskImage } from "../../../src/testing/disk/disk-image.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { DiskCopy } from "../disk/sim-disk.ts";
import { RollbackStage, TOPICS } from "./rollback-stage.ts";
import { numbers, SECOND_MS } from "./scenario.ts";

const [FIRST_SEED = 1, LAST_SEED = FIRST_SEED] = (process.env["TEST_DAMAGE_SEEDS"] ?? "1..16").split("..").map(Number);
const DAMAGES = ["delete", "cut", "put back"] as const;
type Damage = (typeof DAMAGES)[number] | "none";

/** Returns a function that draws the damage of each file or database: to all, to one folder, or to a random part. */
function drawDamages(random: RandomStream): (path: string) => Damage {
  const common = random.pick([...DAMAGES, "put back", undefined] as const);
  const area = random.pick([/./, /./, /logs|journal/, /\.log$|db/, /db|last-write/, /db/]) ?? /./;
  const sparesOneIn = random.pick([Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 5, 2]) ?? 2;
  return (path) => {
    const isSpared = !area.test(path) || (Number.isFinite(sparesOneIn) && random.oneIn(sparesOneIn));
    return isSpared ? "none" : (common ?? random.pick(DAMAGES) ?? "none");
  };
}

function bytesOf(image: DiskImage, path: string): Buffer | undefined {
  const inode = image.file(path);
  const bytes = inode && Buffer.alloc(inode.length);
  if (bytes !== undefined) inode?.read(bytes, 0);
  return bytes;
}

/** Damages `present`, and returns it with a description. */
function damaged(random: RandomStream, present: DiskCopy, old: DiskCopy): { copy: DiskCopy; done: string[] } {
  const damageOf = drawDamages(random);
  const { image } = present;
  const databases = new Map(present.databases);
  const done: string[] = [];
  for (const path of new Set([...image.paths(), ...old.image.paths()])) {
    const damage = damageOf(path);
    if (damage === "none") continue;
    done.push(`${damage} ${path}`);
    const whole = bytesOf(damage === "put back" ? old.image : image, path);
    image.remove(path);
    if (damage === "delete" || whole === undefined) continue;
    image.makeFolder(path.slice(0, path.lastIndexOf("/")));
    const bytes = damage === "cut" ? whole.subarray(0, random.below(whole.length + 1)) : whole;
    image.write(image.createFile(path), [bytes], 0, path);
  }
  for (const [path, database] of present.databases) {
    const damage = damageOf(path);
    if (damage !== "none") done.push(`${damage} ${path}`);
    if (damage === "delete") databases.delete(path);
    if (damage === "cut") database.undo(1 + random.below(40));
    if (damage === "put back") databases.set(path, old.databases.get(path) ?? database);
  }
  return { copy: { ...present, databases }, done };
}

async function check(stage: RollbackStage): Promise<void> {
  const { scenario, victim, witness, absent } = stage;
  const random = scenario.world.random("damage");
  await stage.send(5);
  const early = victim.disk.copy();
  await stage.send(5);
  await stage.stop(absent);
  await scenario.sleep(3 * SECOND_MS);
  const late = victim.disk.copy();
  await stage.send(10);
  if (random.oneIn(2)) victim.process?.die();
  await stage.stop(victim, witness);
  const old = random.oneIn(2) ? early : late;
  const { copy, done } = damaged(random, victim.disk.copy(), old);
  victim.disk.restore(copy);
  const isWitnessLate = !random.oneIn(4);
  if (!isWitnessLate) witness.start();
  await scenario.sleep(SECOND_MS);
  victim.start();
  absent.start();
  await scenario.sleep(15 * SECOND_MS);
  witness.start();
  if (!victim.isRunning) {
    victim.disk.wipe();
    victim.start();
  }
  const what = `${done.join(", ")}; the witness is ${isWitnessLate ? "late" : "early"}`;
  await stage.untilComplete().catch((error: unknown) => assert.fail(`${error} after: ${what}`));
  const hidesLoss = (file: string): boolean => done.some((damage) => damage.endsWith(file));
  const mayLose = isWitnessLate && ["/db", "/db-copy", "/last-write"].every(hidesLoss);
  for (const topic of TOPICS) {
    const ids = await stage.ids(topic);
    assert.deepEqual(ids, numbers(mayLose ? ids.length : 20), `${topic} after: ${what}`);
    await stage.assertOnAllReplicas(ids, [topic]);
    if (ids.length === 20) continue;
    const summaries = (await stage.losses()).map(({ summary }) => summary);
    const isNamed = summaries.some((summary) => summary.endsWith(`offsets ${ids.length} to 19 of ${topic}/0`));
    assert.ok(isNamed, `${summaries.join("; ")} after: ${what}`);
  }
}

test("no damage to one folder loses a record, unless it hides itself and its witness is away; a problem then names the loss", async () => {
  for (let seed = FIRST_SEED; seed <= LAST_SEED; seed++) {
    await RollbackStage.run(check, seed).catch((cause: unknown) => {
      throw new Error(`replay with TEST_DAMAGE_SEEDS=${seed}`, { cause });
    });
  }
});
