import assert from "node:assert/strict";
import { test } from "node:test";
import { plannedStart } from "../../../src/base/heap/node-start.ts";

const PLAN = { memoryMib: 1_024, semiSpaceMibMax: 16, oldSpaceInitialMib: 96, oldSpaceMibMax: 696, v8Threads: 4 };
const SEMI = "--max-semi-space-size=16";
const INITIAL = "--initial-old-space-size=96";
const OLD = "--max-old-space-size=696";
const PRETENURING = "--no-allocation-site-pretenuring";

test("a start gets the sizes of the plan and a thread pool, and a restarted broker lacks nothing", () => {
  const start = plannedStart(PLAN, { flags: ["--import", "x.js"], environment: { A: "1" } });
  assert.deepEqual(start, {
    flags: [SEMI, INITIAL, OLD, PRETENURING, "--import", "x.js"],
    environment: { A: "1", UV_THREADPOOL_SIZE: "16" },
  });
  assert.deepEqual(plannedStart({ ...PLAN, oldSpaceMibMax: 500 }, start), start);
});

test("a plan with fewer threads than Node's own adds a flag, unless the user has given it", () => {
  const flagsWith = (flags: string[]) => plannedStart({ ...PLAN, v8Threads: 1 }, { flags, environment: {} }).flags;
  assert.deepEqual(flagsWith([]), [SEMI, INITIAL, OLD, PRETENURING, "--v8-pool-size=1"]);
  assert.deepEqual(flagsWith(["--v8-pool-size=8"]), [SEMI, INITIAL, OLD, PRETENURING, "--v8-pool-size=8"]);
});

test("the user's flags win in every spelling, on the command line and in NODE_OPTIONS", () => {
  const cases: [given: string, added: string[]][] = [
    ["--max-old-space-size=80", [SEMI, PRETENURING]],
    ["--max_old_space_size=80", [SEMI, PRETENURING]],
    ["--max-old-space-size-percentage=50", [SEMI, PRETENURING]],
    ["-max-semi-space-size=2", [INITIAL, OLD, PRETENURING]],
    ["--initial-old-space-size=512", [SEMI, OLD, PRETENURING]],
    ["--max-heap-size=300", [PRETENURING]],
    ["--allocation-site-pretenuring", [SEMI, INITIAL, OLD]],
  ];
  for (const [given, added] of cases) {
    assert.deepEqual(plannedStart(PLAN, { flags: [given], environment: {} }).flags, [...added, given]);
    const environment = { NODE_OPTIONS: `--no-warnings "${given}"`, UV_THREADPOOL_SIZE: "3" };
    assert.deepEqual(plannedStart(PLAN, { flags: [], environment }), { flags: added, environment });
  }
});
