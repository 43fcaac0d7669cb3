import assert from "node:assert/strict";
import { test } from "node:test";
import { durationWithin, parsePlace, priorityOf } from "../../../src/cli/options/job-options.ts";
import { checkQueueChange, queueSettingsFrom } from "../../../src/cli/options/queue-settings.ts";
import { deadLetterChoice } from "../../../src/cli/queues/dead-letter-choice.ts";
import type { QueueSummary } from "../../../src/client/index.ts";

type Args = Parameters<typeof queueSettingsFrom>[0];
const settings = (args: Partial<Args>) => queueSettingsFrom(args as Args);

test("options become the settings that they name, and no others", () => {
  assert.deepEqual(
    settings({
      "retry-delay-max": "2min",
      rate: 0,
      "tenant-rate-period": "1h",
      "on-expiry": "dead-letter",
      strict: "no",
    }),
    {
      retries: { delayMsMax: 120_000 },
      limits: { rate: 0 },
      tenantLimits: { ratePeriodMs: 3_600_000 },
      onExpiry: "deadLetter",
      strict: false,
    },
  );
});

test("wrong values are refused with the name of their option", () => {
  const queue = { group: "mailer", order: "none", retries: { delayMsMin: 1_000, delayMsMax: 60_000 } } as QueueSummary;
  const cases: readonly (readonly [() => unknown, RegExp])[] = [
    [() => settings({}), /nothing to change/],
    [() => settings({ attempts: 0 }), /--attempts 0 is not a number from 1 to 1,000,000/],
    [() => settings({ "lost-leases": 1 }), /--lost-leases 1 is not a number from 2 to 1,000,000/],
    [() => settings({ "rate-period": "2d" }), /--rate-period 2d is not a duration from 1ms to 1d/],
    [() => durationWithin("delay", "10", { min: 0, max: 60_000 }), /--delay 10 has no unit/],
    [() => priorityOf(10), /--priority 10 is not a number from 0 to 9/],
    [() => parsePlace("1200"), /--job 1200 is not a partition and an offset/],
    [
      () => checkQueueChange(queue, settings({ "retry-delay-min": "2min" })),
      /give both --retry-delay-min and --retry-delay-max/,
    ],
    [() => checkQueueChange(queue, settings({ "after-dead-letter": "hold" })), /mailer has no order/],
    [() => deadLetterChoice({ job: undefined, all: false }), /no dead letter is named/],
    [() => deadLetterChoice({ job: ["0:1"], all: true }), /exclude each other/],
  ];
  for (const [run, message] of cases) assert.throws(run, { reason: "INVALID_FIELD", message });
});
