/** Counts work as the blocks of our code that V8 executes, which does not depend on the machine. */
import assert from "node:assert/strict";
import { Session } from "node:inspector/promises";
import { after, test } from "node:test";

const session = new Session();
session.connect();
await session.post("Profiler.enable");
await session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
after(() => session.disconnect());
// V8 counts blocks only in code that it compiles from now on.
const { drawFrom, mutate, repeated } = await import("./mutator.ts");
const { seeds } = await import("./seeds.ts");
const { attempt } = await import("./target.ts");
const { linearProtocolTargets } = await import("../support/installed/fuzz.ts");
const { filterTargets } = await import("./filter-targets.ts");
const { kafkaTargets } = await import("./kafka-targets.ts");
const { logTargets } = await import("./log-targets.ts");
const { wireTargets } = await import("./wire-targets.ts");
const { GROUP_MAGIC_BYTES, readGroup } = await import("../../src/core/storage/journal/journal-codec.ts");

const INPUT_BYTES = 16_384;
const INPUTS_PER_SEED = 6;
/** Quadratic work on one input of `INPUT_BYTES` would exceed this for all inputs of a seed together. */
const BLOCKS_PER_BYTE_MAX = 40;

async function blocksSinceLastCall(): Promise<number> {
  const { result } = await session.post("Profiler.takePreciseCoverage");
  const ranges = result
    .filter(({ url }) => url.startsWith(new URL("../../src/", import.meta.url).href))
    .flatMap(({ functions }) => functions.flatMap((each) => each.ranges));
  return ranges.reduce((sum, { count }) => sum + count, 0);
}

for (const target of [...wireTargets, ...logTargets, ...kafkaTargets, ...filterTargets, ...linearProtocolTargets]) {
  test(`${target.name}: the work is linear in the size of the input`, async () => {
    const valid = await target.valid();
    await blocksSinceLastCall();
    for (const seed of seeds) {
      const draw = drawFrom(seed);
      // A message, a damaged message, or a piece of one is repeated in its place, which makes lists and numbers long.
      const inputs = Array.from({ length: INPUTS_PER_SEED }, (_, round) => {
        const bytes = round < 2 ? (valid[draw(valid.length)] as Buffer) : mutate(valid, draw);
        const from = round % 2 === 0 ? 0 : draw(bytes.length);
        const piece = bytes.subarray(from, round % 2 === 0 ? bytes.length : from + 1 + draw(8));
        return Buffer.concat([
          bytes.subarray(0, from),
          repeated(piece, Math.ceil(INPUT_BYTES / (piece.length || 1))),
          bytes.subarray(from),
        ]);
      });
      for (const input of inputs) await attempt(target, input);
      const blocks = await blocksSinceLastCall();
      const bytes = inputs.reduce((sum, { length }) => sum + length, 0);
      assert.ok(
        blocks > 0 && blocks <= BLOCKS_PER_BYTE_MAX * bytes,
        `${bytes} bytes take ${blocks} blocks with TEST_FUZZ_SEED=${seed}`,
      );
    }
  });
}

test("the search for journal groups checksums few bytes, even in records that look like the headers of large groups", () => {
  const header = Buffer.alloc(32);
  GROUP_MAGIC_BYTES.copy(header);
  header.writeUInt32LE(1, 4);
  header.writeUInt32LE(1_000, 16);
  const file = repeated(header, 2_000);
  let checksummed = 0;
  // Checksums are native code, in which V8 counts nothing. Their input is a slice.
  file.subarray = (start, end) => {
    const slice = Buffer.prototype.subarray.call(file, start, end);
    checksummed += slice.length;
    return slice;
  };
  for (let at = 0; at < file.length; at += header.length) assert.equal(readGroup(file, at), undefined);
  assert.ok(checksummed <= file.length, `${checksummed} bytes`);
});
