import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../src/base/limits.js";
import { protocolTargets } from "../support/installed/fuzz.js";
import { backupTargets } from "./backup-targets.js";
import { clusterFileTargets } from "./cluster-file-targets.js";
import { filterTargets } from "./filter-targets.js";
import { kafkaBatchTargets } from "./kafka-batch-targets.js";
import { kafkaTargets } from "./kafka-targets.js";
import { logTargets } from "./log-targets.js";
import { allocatedDuring, keptAfter } from "./memory.js";
import { drawFrom, mutate } from "./mutator.js";
import { proxyTargets } from "./proxy-targets.js";
import { requestTargets } from "./request-targets.js";
import { schemaTargets } from "./schema-targets.js";
import { seeds } from "./seeds.js";
import { attempt, type Target } from "./target.js";
import { testingTargets } from "./testing-targets.js";
import { wireTargets } from "./wire-targets.js";

const INPUTS_PER_SEED = 150;
/** The second term is for the tiny items that any message may have, and for what V8 allocates when it compiles. */
const bytesMax = ({ memoryPerByte = 100 }: Target, input: Buffer): number => memoryPerByte * input.length + MIB;

async function check(target: Target, input: Buffer): Promise<void> {
  const run = (): Promise<unknown> => attempt(target, input);
  const keptMax = bytesMax(target, input);
  if ((await allocatedDuring(run, false)) <= keptMax) return;
  // V8 sometimes compiles for a megabyte during a run. What the input itself costs recurs in every run.
  const allocated = Math.min(
    await allocatedDuring(run, true),
    await allocatedDuring(run, true),
    await allocatedDuring(run, true),
  );
  assert.ok(
    allocated <= keptMax + (target.garbagePerByte ?? 0) * input.length,
    `${input.length} bytes allocate ${allocated} bytes of memory`,
  );
  const kept = await keptAfter(run);
  assert.ok(kept <= keptMax, `${input.length} bytes take ${kept} bytes of memory`);
}

for (const target of [
  ...wireTargets,
  ...proxyTargets,
  ...logTargets,
  ...backupTargets,
  ...requestTargets,
  ...schemaTargets,
  ...filterTargets,
  ...testingTargets,
  ...clusterFileTargets,
  ...kafkaTargets,
  ...kafkaBatchTargets,
  ...protocolTargets,
]) {
  test(`${target.name}: damaged bytes are parsed or refused with a known error, in bounded memory`, async () => {
    const valid = await target.valid();
    for (const bytes of valid) assert.notEqual(await target.parse(bytes), undefined);
    for (const seed of seeds) {
      const draw = drawFrom(seed);
      for (let round = 0; round < INPUTS_PER_SEED; round++) {
        const input = mutate(valid, draw);
        if (draw(4) > 0) target.reseal?.(input);
        await check(target, input).catch((cause: unknown) => {
          throw new Error(
            `TEST_FUZZ_SEED=${seed} repeats this input, which begins with ${input.toString("hex", 0, 200)}: ${cause}`,
            { cause },
          );
        });
      }
    }
  });
}
