import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import fc from "fast-check";
import { HeldText } from "../../../src/cli/documents/held-text.js";
import { type InputOptions, readInput } from "../../../src/cli/documents/read-input.js";

const interrupted = new AbortController().signal;
const [json, pipe] = [{ fileName: "a.json" }, { fileName: "standard input" }];
const keyed = { format: { kind: "field", field: "a" } } as const;

function open(text: string | Buffer, options: Partial<InputOptions>, chunkBytes = 1_000) {
  const bytes = Buffer.from(text);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, at) => bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes));
  return readInput(Readable.from(chunks), { fileName: "a.csv", format: { kind: "value" }, interrupted, say() {}, onChecked() {}, ...options });
}

async function read(text: string | Buffer, options: Partial<InputOptions> = {}, chunkBytes?: number): Promise<string[]> {
  const values: string[] = [];
  for await (const group of open(text, options, chunkBytes)) values.push(...group.map((line) => String(line.text)));
  return values;
}

test("a table gives the same records however it is saved", async () => {
  for (const text of [
    'a,b\n"x, ü",1.5\ny,1234\n',
    "\uFEFFa;b\r\nx, ü;1,5\r\n;\r\ny;1.234",
    "Prices, in euros;\n;\na;b\nx, ü;1,5\ny;1 234\n",
    "sep=;\na;b;\nx, ü;1,5;\ny;1234;\n",
    'Prices\na,b\n"x, ü","1,5"\ny,1234\n',
    'a, "b"\r"x, ü", 1.5\ry, "1,234"\r',
    Buffer.from("\uFEFFa\tb\nx, ü\t1.5\ny\t1234\n", "utf16le"),
  ])
    assert.deepEqual(await read(text), ['{"a":"x, ü","b":1.5}', '{"a":"y","b":1234}'], String(text));
  assert.deepEqual(await read("Date,2024-01-01\n\na,b,c\n1,2,3"), ['{"a":1,"b":2,"c":3}']);
  assert.deepEqual(await read("a\n1,5\n2,5"), ['{"a":1.5}', '{"a":2.5}']);
  assert.deepEqual(await read(",a\nv,x\nw,y"), ['{"column1":"v","a":"x"}', '{"column1":"w","a":"y"}']);
  assert.deepEqual(await read(",a\n0,x\n1,y"), ['{"column1":0,"a":"x"}', '{"column1":1,"a":"y"}']);
});

test("a piped array of objects that spans lines is not sent as fragments", async () => {
  for (const text of ['[{"a":1},\n {"a":2}]\n', '[ {\n "a": 1\n}, {\n "a": 2\n} ]']) assert.deepEqual(await read(text, pipe), ['{"a":1}', '{"a":2}']);
  const lines = ['[{"a":1},{"a":2}]', '[{"a":3}]'];
  for (const chunkBytes of [9, 1_000]) assert.deepEqual(await read(lines.join("\n"), pipe, chunkBytes), lines);
});

test("a column has one type, and ids stay text", async () => {
  for (const id of ["007", "+4930123", "9007199254740993", "12e3", "192.168.100.200", "01/02/2024", "n/a", "-", "."])
    assert.deepEqual(await read(`a;__proto__\n1;TRUE\n${id};`), ['{"a":"1","__proto__":true}', `{"a":"${id}","__proto__":null}`]);
  assert.deepEqual(await read("a,b\n1.10,1.234\n2,", { textColumns: ["a"] }), ['{"a":"1.10","b":1.234}', '{"a":"2","b":null}']);
});

test("a mistake or an ambiguity is named before the first record", async () => {
  const cases: [string | Buffer, RegExp, Partial<InputOptions>?][] = [
    ["a;b\nx;1\ny;1.234", /"1.234" in line 3 may have decimals or thousands/],
    ['a,b\nx,"1,234"', /may have decimals/],
    ["a;b\nx;1.5\ny;2,5", /"1.5" in line 2 needs a decimal point, but "2,5" in line 3/],
    ["a;b\nx;1.5", /is no number with --decimal comma/, { decimal: "comma" }],
    ["a,b;c\nx,y;z", /--delimiter ';'/],
    ["Sales, March\n\na,b\nx,1", /--header-line 3/],
    ['a,b\r\n"x\r\ny",1\r\nz,1,5', /has 2 cells, but line 4 has 3/],
    ["a,b\nx,1\ny", /line 3 has 1/],
    ['a,b\nx,1\n"y,2\nz,3', /row in line 3 does not end/],
    ['a,b\n1,"x\n2,y\n3,"z"\n4,w', /line 2 has a quote that is not closed/],
    ["a,b\n1,2\n2,3\nTotal,5", /most cells are numbers, but not "Total" in line 4/],
    ["// exported\n[1]", /line 1 has "\/" outside/, json],
    ["country,2023,2024\nPeru,5,7", /--header-line 1/],
    ["a,a\n1,2", /two columns named "a"/],
    ["a,b\n1,2\na,b\n3,4", /line 3 repeats the header/],
    ["b,c\n1,2", /no column is named "a"; line 1 has "b","c"/, keyed],
    ["x,1\ny,2", /line 1 does not look like a header/, { kind: "csv" }],
    [Buffer.from("a,b\nx,1\nü,2\n", "latin1"), /line 3 is not utf-8/],
    ['[\n{"a":1},\n{"b":2}]', /line 3: has no field "a"/, { ...json, ...keyed }],
    ["[1,\n1 000]", /line 2 is not JSON/, json],
    ["[1,,2]", /comma without a value/, json],
    ["[1,\n2", /incomplete from line 2/, json],
    ["[1] x", /outside the JSON/, json],
  ];
  for (const [text, message, options = {}] of cases) await assert.rejects(open(text, options, 4).next(), { reason: "INVALID_FIELD", message }, String(text));
});

test("a pipe is a document only if its lines cannot be the records", async () => {
  for (const text of ['[\n {"a": 9007199254740993}\n]', '[{"a":9007199254740993}]', '{\n"a":9007199254740993}'])
    assert.deepEqual(await read(text, { ...pipe, ...keyed }), ['{"a":9007199254740993}']);
  assert.deepEqual(await read("a,b\n1,2", { ...pipe, ...keyed }), ['{"a":1,"b":2}']);
  const unchanged: [string, Partial<InputOptions>][] = [
    ["a,b\n1,2", pipe],
    ["[1, 2]", pipe],
    ["[1]\n[2]", json],
    ["x,1\ny,2", {}],
    ["x,on\ny,on", {}],
    ["a,b\n1,2", { kind: "lines" }],
  ];
  for (const [text, options] of unchanged) assert.deepEqual(await read(text, options), text.split("\n"));
});

test("any array and any quoted cells arrive unchanged, in chunks of any size", async () => {
  const cell = fc.string({ unit: fc.constantFrom(...'x,;"\r\n \\😀') }).map((text) => `${text}z`);
  const property = fc.asyncProperty(
    fc.array(fc.jsonValue()),
    fc.array(fc.record({ a: cell, b: cell })),
    fc.integer({ min: 1, max: 40 }),
    async (values, rows, bytes) => {
      assert.deepEqual(
        await read(JSON.stringify(values, null, 2), json, bytes),
        values.map((value) => JSON.stringify(value)),
      );
      const table = rows.map(({ a, b }) => [a, b].map((text) => `"${text.replaceAll('"', '""')}"`).join(";"));
      assert.deepEqual(
        await read(["a;b", ...table].join("\r\n"), {}, bytes),
        rows.map((row) => JSON.stringify(row)),
      );
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

test("a text beyond the limit for memory can be read several times", async () => {
  const text = new HeldText(interrupted, 3);
  await text.fill({ encoding: "utf-8", chunks: Readable.from(["ab", "cd", "e"].map((part) => Buffer.from(part))) });
  for (const _ of [1, 2]) assert.equal((await Readable.from(text.chunks()).toArray()).join(""), "abcde");
  await text.close();
});

test("piped lines that look like a document get a hint", async () => {
  const said: string[] = [];
  for (const text of ["id;name\n1;x", '{\n"a":1}', "hello, world\n", '{"a":1}\n']) await read(text, { ...pipe, say: (message) => said.push(message) });
  assert.deepEqual(
    said.map((message) => message.split("--format ")[1]),
    ["csv.", "json."],
  );
});
