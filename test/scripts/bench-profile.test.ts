import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { sum, timeCosts } from "../../scripts/bench/profile/attribute.ts";
import { formatReport } from "../../scripts/bench/profile/format-report.ts";
import { ByteCounter } from "../../scripts/bench/profile/probe/byte-counter.ts";
import { countBuffers } from "../../scripts/bench/profile/probe/count-buffers.ts";
import type { Recorded, Recordings, ThreadTime } from "../../scripts/bench/profile/probe/probe-messages.ts";
import { parseThreadTime } from "../../scripts/bench/profile/probe/thread-times.ts";
import { withWrappers } from "../../scripts/bench/profile/probe/wrap-functions.ts";
import { createReport } from "../../scripts/bench/profile/report.ts";
import { type Frame, SourceFiles } from "../../scripts/bench/profile/source-files.ts";
import { siteOf, stageOf } from "../../scripts/bench/profile/stages.ts";
import { chunkWith } from "../support/chunks.ts";

/** Each frame is "name file", innermost first. */
const stackOf = (...frames: string[]): Frame[] =>
  frames.map((frame) => ({ name: frame.split(" ")[0] ?? "", file: frame.split(" ")[1] ?? "" }));
const ARRIVAL = ["write npm:@grpc/grpc-js/stream-decoder.js", "onStreamRead node:internal/stream_base_commons"];

test("the innermost function with a rule gives the stage, and shared code belongs to its caller", () => {
  const produce = ["produce core/broker/write/produce.ts", "receive api/produce-stream.ts", ...ARRIVAL];
  const cached = [
    "copy node:buffer",
    "frame core/storage/cache/tail-ring.ts",
    "read core/storage/segments/segmented-log.ts",
  ];
  const expected: [string, string[]][] = [
    ["receive", ["concat node:buffer", ...ARRIVAL]],
    ["receive", ["emit node:events", "onStreamRead node:internal/stream_base_commons"]],
    [
      "decode",
      ["crc32", "isContentIntact base/records/frame-codec.ts", "readAppend core/links/envelope-codec.ts", ...ARRIVAL],
    ],
    ["check", ["crc32", "checkBatch core/broker/write/check-batch.ts", ...produce]],
    [
      "append",
      [
        "put core/storage/cache/tail-ring.ts",
        "append core/storage/segments/segmented-log.ts",
        "step core/replica/core-runner.ts",
        ...produce,
      ],
    ],
    ["replicate", [...cached, "send core/replica/replicator.ts"]],
    ["read", [...cached, "next core/broker/read/cursor.ts"]],
    ["apply", [...cached, "apply core/replica/applier.ts", "step core/replica/core-runner.ts"]],
    ["append", ["mergeRecords core/broker/merge/merge-records.ts", "synced core/replica/replica.ts"]],
    ["answer", ["#flush api/produce-stream.ts"]],
    ["send", ["writev", "writevGeneric node:internal/stream_base_commons", "#flush api/produce-stream.ts"]],
    ["append", ["writeBuffers", "writev node:fs", "#write core/storage/disk/node-files.ts"]],
    ["other code", ["listOnTimeout node:internal/timers"]],
  ];
  for (const [stage, frames] of expected) assert.equal(stageOf(stackOf(...frames)), stage, frames.join(" < "));
});

test("a site is the innermost function that is neither Node's, a helper nor a probe", () => {
  const copy = [
    "counting scripts/bench/profile/probe/count-buffers.ts",
    "writeFrame base/records/frame-codec.ts",
    "put core/storage/cache/tail-ring.ts",
    "append core/storage/log.ts",
  ];
  assert.equal(siteOf(stackOf(...copy)), "writeFrame < put (core/storage/cache/tail-ring.ts)");
  assert.equal(siteOf(stackOf(...ARRIVAL)), "write (grpc-js/stream-decoder.js)");
  assert.equal(siteOf(stackOf("emit node:events")), "emit (node:events)");
});

test("positions in the shipped chunks, in modules and in packages map to their source files", () => {
  const sources = new SourceFiles();
  const chunk = chunkWith("core/broker/write/check-batch");
  const lineNumber = readFileSync(chunk, "utf8")
    .split("\n")
    .findIndex((line) => line.startsWith("function checkBatch("));
  const fileOf = (url: string): string => sources.frameOf({ url, lineNumber, functionName: "f" }).file;
  for (const url of [chunk, pathToFileURL(chunk).href]) assert.equal(fileOf(url), "core/broker/write/check-batch.ts");
  assert.equal(
    fileOf("file:///q/src/tools/bench/probes/probe-program.ts?port=1"),
    "tools/bench/probes/probe-program.ts",
  );
  assert.equal(fileOf("/q/node_modules/@grpc/grpc-js/build/src/server.js"), "npm:@grpc/grpc-js/server.js");
});

const THREADS: readonly ThreadTime[] = [
  { kind: "event loop", userSeconds: 3, kernelSeconds: 1 },
  { kind: "pool", userSeconds: 0.25, kernelSeconds: 1 },
  { kind: "V8", userSeconds: 0.25, kernelSeconds: 0.25 },
];

/** 300 samples in `checkBatch`, 100 in the garbage collector, and 600 while idle. */
function timeOf(cpuSeconds: number, threads: readonly ThreadTime[]): Recordings["time"] {
  const node = (id: number, functionName: string, hitCount: number, url = "", children: number[] = []) => ({
    id,
    hitCount,
    children,
    callFrame: { functionName, url, scriptId: "0", lineNumber: 0, columnNumber: 0 },
  });
  const check = node(2, "checkBatch", 100, "file:///q/src/core/broker/write/check-batch.ts", [3]);
  const nodes = [
    node(1, "(root)", 0, "", [2, 4, 5]),
    check,
    node(3, "crc32", 200),
    node(4, "(garbage collector)", 100),
    node(5, "(idle)", 600),
  ];
  return { profile: { nodes }, intervalSeconds: 0.001, cpuSeconds, threads };
}

test("the lines add up to the processor time of the process, with and without times of threads", () => {
  const lines = (threads: readonly ThreadTime[]) => {
    const costs = timeCosts(timeOf(6, threads), new SourceFiles());
    return Object.fromEntries(
      costs.map(({ stage }) => [stage, Number(sum(costs.filter((cost) => cost.stage === stage)).toFixed(6))]),
    );
  };
  const others = {
    "thread pool": 0.25,
    "thread pool, in the kernel": 1,
    "V8's threads": 0.5,
    "other threads and kernel": 0.25,
  };
  assert.deepEqual(lines(THREADS), { check: 3, "garbage collection": 1, ...others });
  assert.deepEqual(lines([]), { check: 0.3, "garbage collection": 0.1, "other threads and kernel": 5.6 });
});

test("the mean of the brokers is shown per batch and byte of the whole cluster", () => {
  const recorded = (cpuSeconds: number, batches: number): Recorded<"time"> => ({
    seconds: 10,
    traffic: { batches, records: batches, bytes: batches * 1e5 },
    recording: timeOf(cpuSeconds, THREADS),
  });
  const time = new Map([
    ["broker 1", recorded(6, 10_000)],
    ["broker 2", recorded(10, 0)],
    ["benchmark", recorded(0.1, 0)],
  ]);
  const report = createReport({ time, heap: new Map(), bytes: new Map() }, { sources: new SourceFiles(), sitesMax: 1 });
  const text = formatReport("row", report);
  assert.deepEqual(text.match(/^== [^;]+/gm), ["== mean of the brokers: 80.0 % of a core"]);
  assert.match(text, /300\.0 +3\.00 +37\.5 +check\n/);
  assert.match(text, /800\.0 +8\.00 +100\.0 +total\n/);
  assert.match(
    text,
    /Time by site\n200\.0 +2\.00 +25\.0 +check +crc32 < checkBatch \(core\/broker\/write\/check-batch\.ts\)$/,
  );
});

test("no figures per batch are shown if a broker has ended with its count", () => {
  const time = new Map([
    ["broker 1", { seconds: 10, traffic: { batches: 10, records: 10, bytes: 1e6 }, recording: timeOf(6, THREADS) }],
  ]);
  const report = createReport(
    { time, heap: new Map(), bytes: new Map(), lacksTraffic: true },
    { sources: new SourceFiles(), sitesMax: 1 },
  );
  assert.match(formatReport("row", report), /count of batches is lost[\s\S]+– +– +100\.0 +total\n/);
});

test("a thread's times are read even if its name contains spaces and parentheses", () => {
  assert.deepEqual(parseThreadTime("7 (a) b) S 1 1 1 0 -1 0 0 0 0 0 250 50 0 0"), {
    kind: "pool",
    userSeconds: 2.5,
    kernelSeconds: 0.5,
  });
});

test("each copy and each new buffer counts once, and views do not count", () => {
  const [source, target] = [Buffer.alloc(10_000), Buffer.alloc(10_000)];
  const [copies, buffers]: [number[], number[]] = [[], []];
  const stop = countBuffers({
    copies: { add: (bytes) => copies.push(bytes) },
    buffers: { add: (bytes) => buffers.push(bytes) },
  });
  source.copy(target, 0, 9_000);
  target.set(source.subarray(0, 2_000));
  Buffer.concat([source, source]);
  Buffer.from(source);
  Buffer.from(source.buffer, 0, 10);
  stop();
  source.copy(target);
  assert.deepEqual([copies.filter(Boolean), buffers.filter(Boolean)].map(String), [
    "1000,2000,20000,10000",
    "20000,10000",
  ]);
});

test("small amounts are sampled so that their sum stays right", () => {
  let draws = 0;
  const counter = new ByteCounter(() => (draws++ % 1_024) / 1_024);
  for (let at = 0; at < 2_048; at++) counter.add(128);
  counter.add(1_000_000);
  assert.equal(sum(counter.samples), 2_048 * 128 + 1_000_000);
});

test("the shipped chunks declare the functions that the probe wraps", () => {
  for (const [name, module] of Object.entries({
    crc32: "base/algorithms/crc32",
    checkBatch: "core/broker/write/check-batch",
  })) {
    const chunk = chunkWith(module);
    assert.match(chunk, /\.cjs$/);
    assert.ok(withWrappers(readFileSync(chunk, "utf8")).includes(`.${name}(${name});`), name);
  }
  assert.throws(
    () => withWrappers("\n// src/base/algorithms/crc32.ts\nvar other = 1;"),
    /does not declare crc32 any more/,
  );
});
