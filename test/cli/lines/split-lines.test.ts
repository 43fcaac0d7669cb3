import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { decodeText, encodingNamed } from "../../../src/cli/lines/decode-text.ts";
import { binaryLines, decodedLines } from "../../../src/cli/lines/split-lines.ts";
import * as fc from "../../support/fast-check.ts";

async function* textLines(input: AsyncIterable<Buffer | string>, stated?: string, bytesMax?: number) {
  yield* decodedLines(await decodeText(input, stated), bytesMax);
}

const collect = async (chunks: readonly (string | Buffer)[], encoding?: string): Promise<string[]> => {
  const found: string[] = [];
  for await (const group of textLines(Readable.from(chunks), encoding)) found.push(...group.map(String));
  return found;
};

const cut = (bytes: Buffer, cuts: readonly number[]): Buffer[] => {
  const at = [0, ...cuts.map((place) => Math.min(place, bytes.length)).sort((a, b) => a - b), bytes.length];
  return at.slice(1).map((to, index) => bytes.subarray(at[index], to));
};

test("the lines do not depend on the chunks of the stream", async () => {
  const text = fc.array(
    fc.string().map((line) => line.replace(/[\r\n]/g, "")),
    { minLength: 1 },
  );
  await fc.assert(
    fc.property(text, fc.array(fc.nat(100)), fc.constantFrom("\n", "\r\n"), async (given, cuts, end) => {
      assert.deepEqual(await collect(cut(Buffer.from(given.map((line) => line + end).join("")), cuts)), given);
    }),
    { numRuns: 200 },
  );
});

test("the last line needs no newline, and empty lines count unless they are at the end", async () => {
  assert.deepEqual(await collect(["a\nb"]), ["a", "b"]);
  assert.deepEqual(await collect(["a\n"]), ["a"]);
  assert.deepEqual(await collect(["a\n\nb\n"]), ["a", "", "b"]);
  assert.deepEqual(await collect([]), []);
});

test("a line that is too long is refused, and costs bounded memory", async () => {
  await assert.rejects(
    collect(["a\n", ...Array.from({ length: 40 }, () => "x".repeat(100_000))]),
    /line 2 is longer than 3 MiB/,
  );
});

const utf16 = (text: string): Buffer => Buffer.from(text, "utf16le");
const latin1 = (text: string): Buffer => Buffer.from(text, "latin1");

const TEXT = "id:Müller\r\nÆrø € 5\r\n\r\nlast\r\n";
const encoded: readonly (readonly [name: string, bytes: Buffer, stated?: string])[] = [
  ["UTF-8 with a byte-order mark", Buffer.from(`\uFEFF${TEXT}`)],
  ["UTF-16LE with a byte-order mark", utf16(`\uFEFF${TEXT}`)],
  ["UTF-16BE with a byte-order mark", utf16(`\uFEFF${TEXT}`).swap16()],
  ["UTF-16LE with a byte-order mark, stated as another encoding,", utf16(`\uFEFF${TEXT}`), "windows-1252"],
  ["UTF-16BE, stated,", utf16(TEXT).swap16(), "UTF-16BE"],
  ["windows-1252, stated,", latin1(TEXT.replace("€", "\x80")), "Windows-1252"],
  ["windows-1252, stated as latin1,", latin1(TEXT.replace("€", "\x80")), "latin1"],
];
for (const [name, bytes, stated] of encoded) {
  test(`a text in ${name} has the same lines`, async () => {
    const encoding = stated === undefined ? undefined : encodingNamed(stated);
    await fc.assert(
      fc.property(fc.array(fc.nat(bytes.length)), async (cuts) =>
        assert.deepEqual(await collect(cut(bytes, cuts), encoding), ["id:Müller", "Ærø € 5", "", "last"]),
      ),
      { numRuns: 20 },
    );
  });
}

test("Asian encodings have the characters that Windows adds, and an unknown encoding is refused", async () => {
  assert.deepEqual(await collect([latin1("\x8c"), latin1("\x63\n")], encodingNamed("euc-kr")), ["똠"]);
  assert.deepEqual(await collect([latin1("\x87\x40\n")], encodingNamed("shift_jis")), ["①"]);
  for (const name of ["cp850", "hex", ""]) assert.throws(() => encodingNamed(name), /is unknown; use binary/);
});

test("the lines before the first invalid one are returned, and the error names the remedy", async () => {
  const found: string[] = [];
  const reading = async (bytes: Buffer, encoding?: string): Promise<void> => {
    for await (const group of textLines(Readable.from([bytes]), encoding)) found.push(...group.map(String));
  };
  await assert.rejects(
    reading(latin1("one\nMüller\nthree\n")),
    /^QuireError: line 2 is not utf-8 text after "M"; only line 1 was processed\..*--encoding windows-1252.*--encoding binary/,
  );
  await assert.rejects(
    reading(Buffer.from([0x61, 0x0a, 0x81, 0x0a]), "windows-1252"),
    /line 2 is not windows-1252 text/,
  );
  await assert.rejects(reading(utf16("\uFEFFone\ntwo\n").subarray(0, -1)), /line 2 is not utf-16le text after "two"/);
  assert.deepEqual(found, ["one", "a", "one"]);
});

test("compressed files and workbooks are refused, and the error names the kind of file", async () => {
  await assert.rejects(collect([gzipSync("a\n")]), /not text but gzip: unpack it first/);
  await assert.rejects(collect(["PK\u0003\u0004"]), /a workbook of a spreadsheet/);
});

test("UTF-16 without a byte-order mark and UTF-32 are refused, but a later line may have a zero byte", async () => {
  const utf32 = utf16("\uFEFF\0a\0\n\0");
  for (const bytes of [utf16("a\n"), utf16("a\n").swap16(), utf16("да\n"), utf32])
    await assert.rejects(collect([bytes]), /has zero bytes; no line was sent.*--encoding utf-16le/);
  assert.deepEqual(await collect(["one\ntwo\0three\n"]), ["one", "two\0three"]);
});

test("byte-order marks of joined files are removed, and in a text without newlines, carriage returns end lines", async () => {
  assert.deepEqual(await collect(["\uFEFFa\n\uFEFFb\n"]), ["a", "b"]);
  assert.deepEqual(await collect(["a\rb\r"]), ["a", "b"]);
  assert.deepEqual(await collect(["10%\r20%\nb"]), ["10%\r20%", "b"]);
});

test("binary lines keep all their bytes", async () => {
  const bytes = Buffer.from([0xef, 0xbb, 0xbf, 0, 255, 13, 10, 10, 195, 13]);
  const found: Buffer[] = [];
  for await (const group of binaryLines(Readable.from([bytes]))) found.push(...group);
  assert.deepEqual(found, [bytes.subarray(0, 6), Buffer.alloc(0), bytes.subarray(8)]);
});
