import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { formatManualTable, MANUAL_ROWS } from "../../../scripts/bench/manual-table.ts";
import { readOptions, readTableOptions } from "../../../scripts/bench/options.ts";
import { planSides } from "../../../scripts/bench/plan-sides.ts";
import { alternate, type Comparison, formatRounds } from "../../../scripts/bench/rounds.ts";
import { SCENARIOS } from "../../../scripts/bench/scenarios.ts";
import { assertUsage } from "../../scripts/assert-usage.ts";

const roundsOf = (...rates: number[]) => rates.map((rate) => ({ "records/s": rate }));
const cellsOf = (line: string | undefined, between: RegExp): string[] => line?.split(between) ?? [];

test("the sides take turns in alternating order, and each keeps its own figures", async () => {
  let turns = 0;
  const turn = async () => ({ position: ++turns });

  const sides = await alternate([turn, turn], 3);

  assert.deepEqual(
    sides.map((rounds) => rounds.map(({ position }) => position)),
    [
      [1, 4, 5],
      [2, 3, 6],
    ],
  );
});

test("a ratio is the median of the ratios of the rounds, not the ratio of the medians", () => {
  const text = formatRounds([
    { name: "this build", rounds: roundsOf(1_000, 2_000, 9_000) },
    { name: "kafka", rounds: roundsOf(500, 4_000, 3_000) },
  ]);

  assert.deepEqual(cellsOf(text.split("\n")[1], / {2,}/), [
    "records/s",
    "2,000 (1,000 to 9,000)",
    "3,000 (500 to 4,000)",
    "2 (0.5 to 3)",
  ]);
});

test("a figure that one side lacks has no ratio", () => {
  const text = formatRounds([
    { name: "this build", rounds: [{ syncs: 7 }] },
    { name: "kafka", rounds: [{}] },
  ]);

  assert.deepEqual(cellsOf(text.split("\n")[1], / {2,}/), ["syncs", "7", "–", "–"]);
});

test("--against takes a peer, another scenario or a checkout, and all sides have the same durability", () => {
  const sides = planSides(
    "jobs",
    readOptions(["jobs", "--no-fsync", "--against", "bullmq", "--against", "jobs-ordered", "--against", "."]),
  );

  assert.deepEqual(
    sides.map(({ name, scenario, peer, setup }) => [name, scenario, peer, setup.fsync]),
    [
      ["this build", "jobs", undefined, false],
      ["bullmq", "jobs", "bullmq", false],
      ["jobs-ordered", "jobs-ordered", undefined, false],
      [".", "jobs", undefined, false],
    ],
  );
});

test("--against takes a node program, which runs this build", (context) => {
  const folder = mkdtempSync(join(tmpdir(), "quire-node-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const node = join(folder, "node");
  writeFileSync(node, "");

  const [own, other] = planSides("jobs", readOptions(["jobs", "--against", node]));

  assert.deepEqual(other?.setup.build, { ...own.setup.build, node });
});

test("mistakes in the command line are refused before anything runs", () => {
  const plan = (line: string) => () => planSides("jobs", readOptions(line.split(" ")));

  assert.throws(plan("job"), /no scenario job;/);
  assert.throws(plan("jobs --rounds 0"), /--rounds 0 is not a number of at least 1/);
  assert.throws(plan("jobs --against kafka"), /jobs has no peer kafka/);
  assert.throws(plan("jobs --against no-such-thing"), /not a commit, a checkout, a node program, a peer or a scenario/);
  assert.throws(plan("jobs --profile --against bullmq"), /leave out --against/);
  assert.throws(plan("bystander --part nothing"), /--part nothing matches no part .+ a bulk producer;/);
  assert.throws(plan("--table --no-fsync"), /--table has fixed scenarios/);
});

test("docs/operate/performance.md has the rows and commands that --table prints", () => {
  const figuresOf = (text: string) =>
    Object.fromEntries([...text.matchAll(/\{(.+?)\}/g)].map(([, label]) => [label, 1]));
  const withoutResults = (text: string) =>
    [...text.matchAll(/^\| (.+?) \| .+ \| `(np[mx] .+)` \|$/gm)].map(([, title, command]) => [title, command]);

  const results = [...MANUAL_ROWS].flatMap(([scenario, { result }]) =>
    (SCENARIOS.get(scenario)?.parts ?? [undefined]).map(
      (part): Comparison => ({ scenario, part, sides: [{ name: "", rounds: [figuresOf(result)] }] }),
    ),
  );

  const printed = withoutResults(formatManualTable(results));

  assert.equal(printed.length, results.length);
  assert.deepEqual(withoutResults(readFileSync("docs/operate/performance.md", "utf8")), printed);
});

test("each row of --table runs beside the side that it names, and given options replace its own", () => {
  const rows = readTableOptions(["--table", "--warm-up", "2"]);

  for (const [scenario, options] of rows) {
    const [, other] = planSides(scenario, options);
    assert.equal(other?.name, MANUAL_ROWS.get(scenario)?.against);
    assert.equal(options.setup.warmUpSeconds, 2);
  }
  assert.equal(rows.get("tiered-read")?.setup.megabytes, 600);
});

test("a row with a peer has both rates, and the median and the range of the rounds' ratios", () => {
  const withCpu = (us: number, ...rates: number[]) =>
    roundsOf(...rates).map((figures) => ({ ...figures, "CPU of all brokers, µs per record": us }));
  const sides = [
    { name: "this build", rounds: withCpu(3, 1_000, 2_000, 9_000) },
    { name: "kafka", rounds: withCpu(4, 500, 4_000, 3_000) },
  ] as const;

  const row = formatManualTable([{ scenario: "like-for-like", part: "bulk", sides }]).split("\n")[2];

  assert.deepEqual(cellsOf(row, / \| /).slice(1, 5), [
    "2,000 records/s",
    "Kafka: 3,000 records/s",
    "**2** (0.5 to 3)",
    "0.75",
  ]);
});

test("a scenario that measures both sides itself gets the same columns", () => {
  const rounds = [{ "read, MB/s: tiered": 50, "read, MB/s: local": 200 }];

  const row = formatManualTable([{ scenario: "tiered-read", sides: [{ name: "", rounds }] }]).split("\n")[2];

  assert.deepEqual(cellsOf(row, / \| /).slice(1, 5), [
    "50 MB/s",
    "a local topic: 200 MB/s",
    "**0.25** (0.25 to 0.25)",
    "–",
  ]);
});

test("--table prints no row whose figure is missing", () => {
  assert.throws(
    () => formatManualTable([{ scenario: "end-to-end-100", sides: [{ name: "", rounds: roundsOf(5) }] }]),
    /end-to-end-100 has not measured "peak memory/,
  );
});

test("the README repeats the first figure of docs/operate/performance.md", () => {
  const inTable = /\| ([\d,]+) records\/s/.exec(readFileSync("docs/operate/performance.md", "utf8"))?.[1];
  const inReadme = /([\d,]+)\s+small\s+records\s+a\s+second/.exec(readFileSync("README.md", "utf8"))?.[1];

  assert.equal(inReadme, inTable ?? assert.fail("the table has no rate"));
});

// Its script would build first.
test("the program answers --help, and refuses an unknown option without a stack", () =>
  assertUsage("scripts/bench/main.ts"));
