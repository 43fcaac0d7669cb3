import assert from "node:assert/strict";
import { test } from "node:test";
import { compressFrameSync } from "lz4-napi";
import { MIB } from "../../../src/base/limits.ts";
import { BatchCompressor } from "../../../src/client/compression/batch-compressor.ts";
import { type Codec, type CodecName, loadCodec } from "../../../src/wire/compression/codecs.ts";
import { lz4FrameBytes } from "../../../src/wire/compression/lz4-frame.ts";
import * as fc from "../../support/fast-check.ts";

const NAMES: readonly CodecName[] = ["gzip", "lz4", "zstd"];

/** Bodies with and without repetitions, from a few bytes to several blocks of LZ4. */
const bodies = fc
  .tuple(
    fc.uint8Array({ minLength: 1, maxLength: 2_000 }),
    fc.integer({ min: 1, max: 400 }),
    fc.uint8Array({ maxLength: 2_000 }),
  )
  .map(([part, times, rest]) => Buffer.concat([...Array<Uint8Array>(times).fill(part), rest]));

test("property: a compressed body is uncompressed to the same bytes, within its exact size", async () => {
  for (const name of NAMES) {
    const codec = await loadCodec(name);
    await fc.assert(
      fc.property(bodies, async (body) => {
        const packed = await codec.compress(body);
        assert.ok((await codec.uncompress(packed, body.length)).equals(body), name);
      }),
      { numRuns: 40 },
    );
  }
});

test("a small body that would exceed the size limit is refused", async () => {
  const zeros = Buffer.alloc(16 * MIB);
  for (const name of NAMES) {
    const codec = await loadCodec(name);
    const bomb = await codec.compress(zeros);
    assert.ok(bomb.length < zeros.length / 100, `${name} makes ${bomb.length} bytes of it`);
    await assert.rejects(codec.uncompress(bomb, zeros.length - 1), `${name} by one byte`);
    await assert.rejects(codec.uncompress(bomb, 10), `${name} by far`);
  }
});

test("a truncated body, garbage and the body of another codec are refused", async () => {
  const body = Buffer.from("quire ".repeat(1_000));
  for (const name of NAMES) {
    const codec = await loadCodec(name);
    const packed = await codec.compress(body);
    for (const cut of [5, packed.length - 1]) {
      const whole = codec
        .uncompress(packed.subarray(0, cut), body.length)
        .then(({ length }) => assert.equal(length, body.length));
      await assert.rejects(whole, `${name} cut at ${cut}`);
    }
    await assert.rejects(codec.uncompress(body, body.length), `${name} of plain text`);
    for (const other of NAMES)
      if (other !== name)
        await assert.rejects((await loadCodec(other)).uncompress(packed, body.length), `${other} of ${name}`);
  }
});

test("frames of the reference programs of lz4 and zstd can be read", async () => {
  const body = Buffer.from(`${"a".repeat(300)}quire`);
  const lz4 = await loadCodec("lz4");
  const frames = [
    "04224d186440a70c0000001f610100ff1950717569726500000000ca04baa0",
    // With block checksums.
    "04224d187440bd0c0000001f610100ff19507175697265965a17e600000000ca04baa0",
  ];
  for (const frame of frames) assert.ok((await lz4.uncompress(Buffer.from(frame, "hex"), body.length)).equals(body));
  const zstdFrame = Buffer.from("28b52ffd045875000038616171756972650100272ac00245d2b0c0", "hex");
  assert.ok((await (await loadCodec("zstd")).uncompress(zstdFrame, body.length)).equals(body));
});

test("property: the size of an LZ4 frame is never underestimated, and exact above the limit", async () => {
  await fc.assert(
    fc.property(bodies, fc.boolean(), fc.boolean(), (body, contentChecksum, blockChecksums) => {
      const frame = compressFrameSync(body, { contentChecksum, blockChecksums });
      assert.equal(lz4FrameBytes(frame, 0), body.length);
      assert.ok((lz4FrameBytes(frame, Number.POSITIVE_INFINITY) ?? 0) >= body.length);
      assert.equal(lz4FrameBytes(Buffer.concat([frame, frame]), 0), undefined, "two frames are refused");
    }),
    { numRuns: 100 },
  );
  await fc.assert(fc.property(fc.uint8Array(), (garbage) => lz4FrameBytes(Buffer.from(garbage), 0) === undefined));
});

test("three bodies are compressed at a time, in order, and those that fail or do not become smaller stay uncompressed", async () => {
  const begun: string[] = [];
  const finish = new Map<string, (result: Buffer | Error) => void>();
  const codec: Codec = {
    compress: (body) => {
      begun.push(body.toString());
      return new Promise((resolve, reject) => {
        finish.set(body.toString(), (result) => (result instanceof Error ? reject(result) : resolve(result)));
      });
    },
    uncompress: () => Promise.reject(new Error("not used in this test")),
  };
  const compressor = new BatchCompressor(1, codec);
  const done: [string, string | undefined][] = [];
  for (const name of ["aaaa", "bbbb", "cccc", "dddd", "eeee"])
    compressor.compress(Buffer.from(name), (smaller) => done.push([name, smaller?.toString()]));
  assert.deepEqual(begun, ["aaaa", "bbbb", "cccc"]);
  finish.get("bbbb")?.(Buffer.from("b"));
  finish.get("aaaa")?.(Buffer.from("1234"));
  finish.get("cccc")?.(new Error("out of memory"));
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual(done, [
    ["bbbb", "b"],
    ["aaaa", undefined],
    ["cccc", undefined],
  ]);
  assert.deepEqual(begun, ["aaaa", "bbbb", "cccc", "dddd", "eeee"]);
});
