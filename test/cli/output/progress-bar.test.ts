import assert from "node:assert/strict";
import { test } from "node:test";
import { systemClock } from "../../../src/base/system-ports.ts";
import { showProgressBar } from "../../../src/cli/output/progress-bar.ts";
import { FakeClock } from "../../support/fake-clock.ts";

test("without a terminal, long work prints a line every 30 seconds if it asks for that", (t) => {
  const clock = new FakeClock();
  t.mock.method(systemClock, "every", clock.every.bind(clock));
  const write = t.mock.method(process.stderr, "write", () => true);
  const [bar, silent] = [showProgressBar("Restoring", { orLines: true }), showProgressBar("Sending")];
  clock.advance(30_000);
  bar.update(0.5, () => "7 kB");
  clock.advance(30_000);
  bar.stop();
  clock.advance(30_000);
  silent.stop();
  const lines = write.mock.calls.map(({ arguments: [text] }) => String(text));
  assert.equal(lines.length, 2);
  assert.match(lines.join(""), /^Restoring for 30.*s\nRestoring for .*: 7 kB\n$/);
});
