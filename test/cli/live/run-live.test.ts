import assert from "node:assert/strict";
import { test } from "node:test";
import { Latest } from "../../../src/cli/live/latest.ts";
import { runLive } from "../../../src/cli/live/run-live.ts";
import { watchView } from "../../../src/cli/live/show-report.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { FakeTerminal } from "../../support/fake-terminal.ts";

/** Starts a view that shows `text`, which can be a number of lines or an error. */
function startWatch(terminal: FakeTerminal, get: () => Promise<string>) {
  const clock = new FakeClock();
  const stop = new AbortController();
  const view = watchView({ title: "quire group list", latest: new Latest("first", clock), get, text: (text) => text });
  let hasEnded = false;
  const ended = runLive(view, { terminal, clock, intervalMs: 2_000, signal: stop.signal }).then(() => {
    hasEnded = true;
  });
  return { clock, stop, ended, hasEnded: () => hasEnded };
}

test("a watched report is updated two seconds after the previous answer", async () => {
  const terminal = new FakeTerminal();
  let answer = (_text: string): void => {};
  let requests = 0;
  const { clock, stop, ended } = startWatch(terminal, () => {
    requests += 1;
    return new Promise((resolve) => (answer = resolve));
  });
  assert.equal(terminal.screen[1], "first");
  clock.advance(2_000);
  await settle();
  clock.advance(60_000);
  await settle();
  assert.equal(requests, 1, "the next request waits for the answer");
  answer("second");
  await settle();
  assert.equal(terminal.screen[1], "second");
  clock.advance(1_999);
  await settle();
  assert.equal(requests, 1);
  clock.advance(1);
  await settle();
  assert.equal(requests, 2);
  stop.abort();
  await ended;
  assert.equal(clock.timers, 0);
});

test("a failed request leaves the last answer on the screen, with a warning", async () => {
  const terminal = new FakeTerminal();
  const { clock, stop, ended } = startWatch(terminal, () => Promise.reject(new Error("no broker answers\nat all")));
  clock.advance(2_000);
  await settle();
  assert.match(terminal.screen[0] ?? "", /Not updated since \d\d:\d\d:\d\d: .*no broker answers/);
  assert.equal(terminal.screen[1], "first");
  stop.abort();
  await ended;
});

test("q and Ctrl-C end a view at once, also during a request that gets no answer", async () => {
  for (const key of ["q", "ctrl+c"]) {
    const terminal = new FakeTerminal();
    const { clock, ended, hasEnded } = startWatch(terminal, () => new Promise(() => {}));
    clock.advance(2_000);
    await settle();
    assert.equal(hasEnded(), false);
    terminal.press(key);
    await ended;
  }
});

test("a report that is longer than the screen can be scrolled", async () => {
  const terminal = new FakeTerminal({ columns: 40, rows: 5 });
  const lines = Array.from({ length: 10 }, (_, line) => `line ${line + 1}`);
  const { clock, stop, ended } = startWatch(terminal, async () => lines.join("\n"));
  clock.advance(2_000);
  await settle();
  const shown = (): string[] => terminal.screen.slice(1, 4);
  assert.deepEqual(shown(), lines.slice(0, 3));
  terminal.press("down");
  assert.deepEqual(shown(), lines.slice(1, 4));
  terminal.press("end", "down");
  assert.deepEqual(shown(), lines.slice(7));
  terminal.press("pageup");
  assert.deepEqual(shown(), lines.slice(4, 7));
  terminal.resize(40, 9);
  assert.equal(terminal.screen.length, 9);
  stop.abort();
  await ended;
});
