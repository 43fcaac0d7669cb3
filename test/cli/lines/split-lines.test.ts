import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import iconv from "iconv-lite";
import { decodeText } from "../../../src/cli/lines/decode-text.ts";
import { binaryLines, decodedLines } from "../../../src/cli/lines/split-lines.ts";
import { encodingNamed } from "../../../src/server/config/decoder.ts";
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

const TEXT = ["id:Müller", "Ærø € 5", "", "last"];
const encodings: readonly (readonly [name: string, addBOM: boolean, stated?: string])[] = [
  ["utf-8", true],
  ["utf-16le", true],
  ["utf-16be", true],
  ["utf-32le", true],
  ["utf-32be", true],
  ["utf-16le", false],
  ["utf-16be", false],
  ["utf-16be", false, "UTF16BE"],
  ["windows-1252", false, "Windows-1252"],
  ["windows-1252", false, "latin1"],
  ["cp850", false, "cp850"],
];
for (const [name, addBOM, stated] of encodings) {
  test(`a text in ${name}${addBOM ? " with a byte-order mark" : ""}${stated === undefined ? "" : `, stated as ${stated},`} has the same lines`, async () => {
    const text = name === "cp850" ? TEXT.map((line) => line.replace("€", "Ç")) : TEXT;
    const bytes = iconv.encode(`${text.join("\r\n")}\r\n`, name, { addBOM });
    const encoding = stated === undefined ? undefined : encodingNamed(stated);
    await fc.assert(
      fc.property(fc.array(fc.nat(bytes.length)), async (cuts) =>
        assert.deepEqual(await collect(cut(bytes, cuts), encoding), text),
      ),
      { numRuns: 20 },
    );
  });
}

test("the lines before the first invalid one are returned, and the error names the remedy", async () => {
  const found: string[] = [];
  const reading = async (bytes: Buffer, encoding?: string): Promise<void> => {
    for await (const group of textLines(Readable.from([bytes]), encoding)) found.push(...group.map(String));
  };
  await assert.rejects(
    reading(iconv.encode("one\nMüller\nthree\n", "windows-1252")),
    /^QuireError: line 2 is not utf-8 text after "M"; only line 1 was sent\..*--encoding windows-1252.*--encoding binary/,
  );
  await assert.rejects(
    reading(Buffer.from([0x61, 0x0a, 0x81, 0x0a]), "windows-1252"),
    /line 2 is not windows-1252 text/,
  );
  await assert.rejects(
    reading(iconv.encode("one\ntwo\n", "utf-16le", { addBOM: true }).subarray(0, -1)),
    /line 2 is not utf-16le text after "two"/,
  );
  assert.deepEqual(found, ["one", "a", "one"]);
});

test("compressed files and workbooks are refused, and the error names the kind of file", async () => {
  await assert.rejects(collect([gzipSync("a\n")]), /not text but gzip: unpack it first/);
  await assert.rejects(collect(["PK\u0003\u0004"]), /a workbook of a spreadsheet/);
});

test("a text in UTF-8 that contains zero bytes is not taken for UTF-16", async () => {
  assert.deepEqual(await collect(["a\0\n"]), ["a\0"]);
  assert.deepEqual(await collect(["one\0two\0three\nfour\0\n"]), ["one\0two\0three", "four\0"]);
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
