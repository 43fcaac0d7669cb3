import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { clusterWithTopic, leaderOf } from "../../../../testing/support.ts";

test("occurrences that were skipped after an outage stay skipped under a new value and a new leader", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { now: Date.parse("2027-03-01T00:00Z") });
  const cron = "0 8 * * *";
  const daysAfter = async (duration: string): Promise<number[]> => {
    await cluster.clock.advance(duration);
    const days: number[] = [];
    for await (const { timestampMs } of topic.read({ from: "earliest", to: "latest" }))
      days.push(new Date(timestampMs).getUTCDate());
    return days;
  };
  await topic.schedule("daily", 1, { cron });
  await cluster.clock.advance("1 day");
  for (const broker of [1, 2, 3]) cluster.kill(broker);
  await cluster.clock.advance("4 days");
  for (const broker of [1, 2, 3]) cluster.restart(broker);
  assert.deepEqual(await daysAfter("1 hour"), [1, 2]);

  await topic.schedule("daily", 2, { cron });
  assert.deepEqual(await daysAfter("1 hour"), [1, 2]);
  cluster.restart(await leaderOf(topic));
  assert.deepEqual(await daysAfter("1 hour"), [1, 2]);
  assert.deepEqual(await daysAfter("6 hours"), [1, 2, 6]);
});

test("a schedule whose time zone Node no longer knows is held and reported, and continues when the zone is back", async (t) => {
  const { cluster, quire, topic } = await clusterWithTopic(t, { now: Date.parse("2027-03-01T00:00Z") });
  await topic.schedule("far", 1, { cron: "0 8 * * *", timeZone: "Asia/Kathmandu" });
  await topic.schedule("near", 2, { cron: "0 8 * * *" });
  const valuesAfterRestart = async (duration: string): Promise<number[]> => {
    cluster.restart(await leaderOf(topic));
    await cluster.clock.advance(duration);
    const values: number[] = [];
    for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value);
    return values;
  };
  const problems = async () =>
    (await quire.statistics().cluster()).problems.filter(({ kind }) => kind === "SCHEDULE_HELD");
  const olderNode = forgetTimeZone(t, "Asia/Kathmandu");

  assert.deepEqual(await valuesAfterRestart("9 hours"), [2]);
  const why = /because Node .* does not know the time zone "Asia\/Kathmandu"$/;
  assert.match((await problems())[0]?.summary ?? "", why);
  olderNode.restore();
  // The broker that answers knows the zone now, but the leader still holds the schedule.
  const [far, near] = await quire.schedules();
  assert.match(far?.problem ?? "", why);
  assert.deepEqual([far?.nextMs, near?.problem, near?.nextMs], [undefined, undefined, Date.parse("2027-03-02T08:00Z")]);

  assert.deepEqual(await valuesAfterRestart("1 hour"), [2, 1]);
  assert.deepEqual(await problems(), []);
});

/**
 * Lets every use of a time zone fail as in a Node that lacks it, also through the formatters that croner has cached.
 */
function forgetTimeZone(t: TestContext, zone: string): { restore(): void } {
  const { DateTimeFormat } = Intl;
  const { formatToParts } = DateTimeFormat.prototype;
  const { timeZone: resolved } = new DateTimeFormat("en", { timeZone: zone }).resolvedOptions();
  const known = (format: Intl.DateTimeFormat): Intl.DateTimeFormat => {
    if (format.resolvedOptions().timeZone === resolved) throw new RangeError(`Invalid time zone specified: ${zone}`);
    return format;
  };
  t.mock.method(DateTimeFormat.prototype, "formatToParts", function (this: Intl.DateTimeFormat, date?: Date) {
    return formatToParts.call(known(this), date);
  });
  t.mock.method(Intl, "DateTimeFormat", (locale?: string, options?: Intl.DateTimeFormatOptions) =>
    known(new DateTimeFormat(locale, options)),
  );
  return { restore: () => t.mock.restoreAll() };
}
