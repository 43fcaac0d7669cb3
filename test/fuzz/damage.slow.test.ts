import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../src/base/limits.ts";
import { protocolTargets } from "../support/installed/fuzz.ts";
import { backupTargets } from "./backup-targets.ts";
import { clusterFileTargets } from "./cluster-file-targets.ts";
import { filterTargets } from "./filter-targets.ts";
import { kafkaBatchTargets } from "./kafka-batch-targets.ts";
import { kafkaTargets } from "./kafka-targets.ts";
import { logTargets } from "./log-targets.ts";
import { allocatedDuring, keptAfter } from "./memory.ts";
import { drawFrom, mutate } from "./mutator.ts";
import { proxyTargets } from "./proxy-targets.ts";
import { requestTargets } from "./request-targets.ts";
import { schemaTargets } from "./schema-targets.ts";
import { seeds } from "./seeds.ts";
import { attempt, type Target } from "./target.ts";
import { testingTargets } from "./testing-targets.ts";
import { wireTargets } from "./wire-targets.ts";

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
