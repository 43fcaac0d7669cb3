import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { systemClock } from "../../../src/base/system-ports.ts";
import { onStopSignal } from "../../../src/cli/command-line/signals.ts";
import { endWithNpm } from "../../../src/tools/local-cluster/local-cluster.ts";

const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Removes the listeners that a test adds to this process. */
function keepListeners(t: TestContext): void {
  const before = new Map(SIGNALS.map((signal) => [signal, process.listeners(signal)]));
  t.after(() => {
    for (const [signal, listeners] of before) {
      for (const listener of process.listeners(signal))
        if (!listeners.includes(listener)) process.off(signal, listener);
    }
  });
}

test("a Ctrl-C that arrives twice, from the terminal and from npm, counts once; a later one ends the process", (t) => {
  keepListeners(t);
  let nowMs = 1_000;
  t.mock.method(systemClock, "monotonicMs", () => nowMs);
  const exit = t.mock.method(process, "exit", () => undefined);
  let requests = 0;
  onStopSignal(() => {
    requests += 1;
  });
  process.emit("SIGINT");
  nowMs += 20;
  process.emit("SIGINT");
  assert.deepEqual([requests, exit.mock.callCount()], [1, 0]);
  nowMs += 2_000;
  process.emit("SIGTERM");
  assert.deepEqual([requests, exit.mock.calls.map((call) => call.arguments)], [1, [[130]]]);
});

test("a process that npm has started stops when npm has ended", (t) => {
  let check = (): void => assert.fail("the parent is checked");
  t.mock.method(systemClock, "every", (_periodMs: number, run: () => void) => {
    check = run;
    return { cancel: () => undefined };
  });
  const kill = t.mock.method(process, "kill", () => true);
  const npm = process.env["npm_lifecycle_event"];
  t.after(() => {
    if (npm === undefined) delete process.env["npm_lifecycle_event"];
  });
  process.env["npm_lifecycle_event"] = "start";
  let parent = 4_321;
  endWithNpm(() => parent);
  check();
  assert.equal(kill.mock.callCount(), 0);
  parent = 1;
  check();
  assert.deepEqual(
    kill.mock.calls.map((call) => call.arguments),
    [[process.pid, "SIGTERM"]],
  );
});
