import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { HeldText } from "../../../src/cli/documents/held-text.ts";
import { type InputOptions, readInput } from "../../../src/cli/documents/read-input.ts";
import * as fc from "../../support/fast-check.ts";

const interrupted = new AbortController().signal;
const [json, pipe] = [{ fileName: "a.json" }, { fileName: "standard input" }];
const keyed = { format: { kind: "field", field: "a" } } as const;

function open(text: string | Buffer, options: Partial<InputOptions>, chunkBytes = 1_000) {
  const bytes = Buffer.from(text);
  const chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, at) =>
    bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes),
  );
  return readInput(Readable.from(chunks), {
    fileName: "a.csv",
    format: { kind: "value" },
    interrupted,
    say() {},
    onChecked() {},
    ...options,
  });
}

async function read(
  text: string | Buffer,
  options: Partial<InputOptions> = {},
  chunkBytes?: number,
): Promise<string[]> {
  const values: string[] = [];
  for await (const group of open(text, options, chunkBytes)) values.push(...group.map((line) => String(line.text)));
  return values;
}

test("a header of words above words needs a flag, because it may be a record", async () => {
  const text = "article,colour\nchair,red";
  await assert.rejects(read(text), /--header-line 1, .* --format lines/);
  assert.deepEqual(await read(text, { hasHeader: true }), ['{"article":"chair","colour":"red"}']);
  await assert.rejects(read("Who,Scores,\nname,first,second\nAnn,1,2"), /--header-line 2/);
});

test("a table gives the same records however it is saved", async () => {
  for (const text of [
    'a,b\n"x, ü",1.5\ny,1234\n',
    "\uFEFFa;b\r\nx, ü;1,5\r\n;\r\ny;1.234",
    "Prices, in euros;\n;\na;b\nx, ü;1,5\ny;1 234\n",
    "sep=;\na;b;\nx, ü;1,5;\ny;1234;\n",
    'Prices\na,b\n"x, ü","1.5"\ny,1234\n',
    'a, "b"\r"x, ü", 1.5\ry, "1,234"\r',
    Buffer.from("\uFEFFa\tb\nx, ü\t1.5\ny\t1234\n", "utf16le"),
  ])
    assert.deepEqual(await read(text), ['{"a":"x, ü","b":1.5}', '{"a":"y","b":1234}'], String(text));
  assert.deepEqual(await read("Date,2024-01-01\n\na,b,c\n1,2,3"), ['{"a":1,"b":2,"c":3}']);
  assert.deepEqual(await read("a\n1,5\n2,5", { decimal: "comma" }), ['{"a":1.5}', '{"a":2.5}']);
  assert.deepEqual(await read(",a\nv,x\nw,y", { hasHeader: true }), [
    '{"column1":"v","a":"x"}',
    '{"column1":"w","a":"y"}',
  ]);
  assert.deepEqual(await read(",a\n0,x\n1,y"), ['{"column1":0,"a":"x"}', '{"column1":1,"a":"y"}']);
});

test("a piped array of objects that spans lines is not sent as fragments", async () => {
  for (const text of ['[{"a":1},\n {"a":2}]\n', '[ {\n "a": 1\n}, {\n "a": 2\n} ]'])
    assert.deepEqual(await read(text, pipe), ['{"a":1}', '{"a":2}']);
  const lines = ['[{"a":1},{"a":2}]', '[{"a":3}]'];
  for (const chunkBytes of [9, 1_000]) assert.deepEqual(await read(lines.join("\n"), pipe, chunkBytes), lines);
});

test("a column has one type, and ids stay text", async () => {
  for (const id of ["007", "+4930123", "9007199254740993", "12e3", "192.168.100.200", "01/02/2024", "n/a", "-", "."])
    assert.deepEqual(await read(`a;__proto__\n1;TRUE\n${id};`), [
      '{"a":"1","__proto__":true}',
      `{"a":"${id}","__proto__":null}`,
    ]);
  assert.deepEqual(await read("a,b\n1.10,1.234\n2,", { textColumns: ["a"] }), [
    '{"a":"1.10","b":1.234}',
    '{"a":"2","b":null}',
  ]);
});

test("a column of mixed values is text, and no cell is lost", async () => {
  for (const odd of ["NA", "NULL", "Total", "16a", "true", "2,5"])
    assert.deepEqual(await read(`a;b\n1.5;1\n${odd};2\n3;3`), [
      '{"a":"1.5","b":1}',
      `{"a":"${odd}","b":2}`,
      '{"a":"3","b":3}',
    ]);
  assert.deepEqual(await read("version\n1.1\n1.10"), ['{"version":"1.1"}', '{"version":"1.10"}']);
  assert.deepEqual(await read("a,a,a_2\n1,2,3"), ['{"a":1,"a_2_2":2,"a_2":3}']);
});

test("separators are read without a flag where the column can only be numbers", async () => {
  assert.deepEqual(await read('a,b,c\n"1,050",0.125,"2,000,000"'), ['{"a":1050,"b":0.125,"c":2000000}']);
  assert.deepEqual(await read('a,b\n"1,05","2,5"'), ['{"a":1.05,"b":2.5}']);
});

test("a first row is a header only if something shows it", async () => {
  for (const text of [
    "3f2b8c1e-9a4d-4c55-8a1b-0d2e6f7a9b10\nb71c0d52-6e3f-4f0a-9d77-5a1c2e3b4d60",
    "ORD-1,tea\nORD-2,rice",
  ])
    assert.deepEqual(await read(text), text.split("\n"));
  for (const text of [
    "ann",
    "A123\n456",
    "ann\nbob",
    "Ann,Oslo\nBob,Rome",
    "ann,NA\nbob,5",
    "ann,true\nbob,false",
    "name\nLee, Ann\nRay, Bob",
    "name,Ann\ncity,Oslo",
  ])
    await assert.rejects(read(text), /may be a header or a record; .* --header-line .* --format lines/, text);
  for (const text of [
    "firstName,home\nAnn,Oslo",
    "order\nA-1\nA-2",
    "kind,n\nkind,5",
    "country,2023\nPeru,5",
    `wer,wo${"\nAnn,Oslo".repeat(10)}`,
  ])
    assert.equal((await read(text)).length, text.split("\n").length - 1, text);
  for (const options of [keyed, { headerLine: 1 }, { hasHeader: true }])
    assert.deepEqual(await read("a\nx", options), ['{"a":"x"}']);
});

test("a row with empty cells is skipped as a title only if something shows that it is one", async () => {
  for (const first of ["Ann,,\nBob,,", "name,,"])
    await assert.rejects(
      read(`${first}\nCid,absent,absent\nDan,71,80\nEve,65,90`),
      /may be a header below a title, or a record; .* --header-line/,
    );
  for (const text of ["Scores,,\n,,\na,b,c", "Scores\na,b,c", "Scores,,\nname,b,c"])
    assert.equal((await read(`${text}\nDan,71,80\nEve,65,90`)).length, 2);
  assert.deepEqual(await read("sep=;\na;b\nx;1"), ['{"a":"x","b":1}']);
  for (const options of [keyed, { headerLine: 2 }])
    assert.deepEqual(await read("Scores,,\na,b,c\nx,1,2", options), ['{"a":"x","b":1,"c":2}']);
});

test("a mistake or an ambiguity is named before the first record", async () => {
  const cases: [string | Buffer, RegExp, Partial<InputOptions>?][] = [
    ["a;b\nx;1\ny;1.234", /"1.234" in line 3 may have decimals or thousands/],
    ['a,b\nx,"1,234"', /may have decimals/],
    ['a,b\n"101,102",1.5', /"101,102" in line 2 .* --decimal point .* --text "a"/],
    ["a;b\n101,102;1,05", /"101,102" in line 2 may have/],
    ['a,b\n"101,102,103",1.5', /may be a number, an id or a list; .* --decimal point/],
    ['a,b\n"1,2",x\n3,y', /may be a number, an id or a list; .* --decimal comma/],
    ["a;b\n1,2;1.5", /"1,2" in line 2 may be/],
    ["a,b\n612 345 678,1.5", /"612 345 678" in line 2 may be/],
    ["a;b\nx;1.5", /is no number with --decimal comma/, { decimal: "comma" }],
    ["a,b;c\nx,y;z", /--delimiter ';'/],
    ["Sales, March\n\na,b\nx,1", /--header-line 3/],
    ['a,b\r\n"x\r\ny",1\r\nz,1,5', /has 2 cells, but line 4 has 3/],
    ["a,b\nx,1\ny", /line 3 has 1/],
    ['a,b\nx,1\n"y,2\nz,3', /row in line 3 does not end/],
    ['a,b\n1,"x\n2,y\n3,"z"\n4,w', /line 2 has a quote that is not closed/],
    ["// exported\n[1]", /line 1 has "\/" outside/, json],
    ["Chile,2023,2024\nPeru,5,7", /--header-line 1/],
    ["a,a\n1,2", /two columns named "a"/, keyed],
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
  for (const [text, message, options = {}] of cases)
    await assert.rejects(open(text, options, 4).next(), { reason: "INVALID_FIELD", message }, String(text));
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
  const property = fc.property(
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
        await read(["a;b", ...table].join("\r\n"), { hasHeader: true }, bytes),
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
  for (const text of ["id;name\n1;x", '{\n"a":1}', "hello, world\n", '{"a":1}\n'])
    await read(text, { ...pipe, say: (message) => said.push(message) });
  assert.deepEqual(
    said.map((message) => message.split("--format ")[1]),
    ["csv.", "json."],
  );
});
