/** The part of `check-alerts.ts` in which no alert may fire. */
import { test } from "node:test";
import { assertFiring, assertHaveFired, type ExpectedAlert } from "../alert-scenario.ts";
import {
  always,
  between,
  DESERTED,
  from,
  growing,
  healthy,
  queueOnAll,
  type Series,
  unreachable,
  type Values,
} from "../time-series.ts";

const BROKERS = ["b1", "b2", "b3"];
/** The same values for all brokers. */
const ofAll = (metric: string, labels: string, values: Values): Series =>
  Object.fromEntries(BROKERS.map((instance) => [`${metric}{instance="${instance}"${labels}}`, values]));
const ofGroup = (metric: string): string => `quire_group_${metric}{instance="b2",group="billing",topic="orders"}`;
const MINUTE = 60;

/** Each of them looks like the cause of an alert, but is none. */
const harmless: readonly { readonly claim: string; readonly series: Series; readonly seconds?: number }[] = [
  { claim: "a healthy cluster", series: {}, seconds: 15 * MINUTE },
  {
    claim: "an idle cluster",
    series: Object.fromEntries(
      Object.entries(healthy).map(([name, values]) => [
        name,
        /_(total|sum|count)\b/.test(name) ? () => values(100) : values,
      ]),
    ),
  },
  {
    claim: "an election",
    series: {
      'quire_partitions_leaderless{instance="b2"}': between(100, 104, 5, 0),
      'quire_controller{instance="b1"}': from(100, 1, 0),
      'quire_controller{instance="b2"}': from(104, 0, 1),
      'quire_elections_won_total{instance="b2"}': from(104, 7, 12),
    },
  },
  {
    claim: "a new topic",
    series: {
      ...ofAll("quire_partitions_leaderless", "", between(100, 104, 30, 0)),
      ...ofAll("quire_partitions_under_replicated", "", between(100, 110, 10, 0)),
      ...ofAll("quire_elections_won_total", "", from(104, 7, 17)),
    },
  },
  {
    claim: "a group that is an hour behind and catches up",
    series: { [ofGroup("lag_records")]: growing(-100), [ofGroup("lag_seconds")]: (second) => 3_600 - second },
    seconds: 15 * MINUTE,
  },
  {
    claim: "a record that a consumer works on for 50 seconds",
    series: { [ofGroup("stalled_seconds")]: (second) => second % 50 },
  },
  {
    claim: "a disk that is full in three days",
    series: ofAll("quire_disk_full_seconds", "", (second) => 3 * 86_400 - second),
    seconds: 10 * MINUTE,
  },
  {
    claim: "brokers that are equally far apart",
    series: Object.fromEntries(
      Object.keys(healthy).flatMap((name) =>
        name.startsWith("quire_replication_delay_seconds_sum") ? [[name, growing(20)]] : [],
      ),
    ),
  },
  {
    claim: "disks that all need 30 ms for a sync",
    series: ofAll("quire_journal_sync_duration_seconds_sum", "", growing(3)),
  },
  {
    claim: "an event loop that is late for half a minute",
    series: ofAll("nodejs_eventloop_lag_p99_seconds", ',job="quire"', between(100, 130, 0.15, 0.01)),
  },
  {
    claim: "a minute with more requests than the brokers accept",
    series: ofAll(
      "quire_requests_refused_total",
      ',reason="THROTTLED"',
      (second) => 10 * Math.min(Math.max(second - 100, 0), MINUTE),
    ),
  },
  { claim: "a paused queue group", series: queueOnAll({ ...DESERTED, paused: always(1) }) },
  { claim: "a queue group whose workers use Take", series: queueOnAll({ workers: always(0) }) },
  {
    claim: "an old dead letter that moves to another broker",
    series: queueOnAll({ 'jobs state="dead"': from(100, 0, 3) }),
  },
];
for (const { claim, series, seconds = 5 * MINUTE } of harmless) {
  test(`${claim} is no alert`, () => assertHaveFired({ ...healthy, ...series }, seconds, []));
}

for (const seconds of [10, 30]) {
  test(`during a restart of ${seconds} seconds, the only alert is that the broker is down, until the first scrape after its start`, () => {
    const end = 100 + seconds;
    const others: Series = {
      'quire_brokers_connected{instance="b2"}': between(100, end, 2, 3),
      'quire_controller{instance="b2"}': from(102, 0, 1),
      'quire_partitions_leaderless{instance="b2"}': between(100, 104, 5, 0),
      'quire_partitions_under_replicated{instance="b2"}': between(100, end + 30, 10, 0),
      'quire_elections_won_total{instance="b2"}': from(104, 7, 12),
    };
    const series = {
      ...unreachable(
        { ...healthy, 'process_start_time_seconds{instance="b1",job="quire"}': from(end, 1, end) },
        1,
        100,
        end,
      ),
      ...others,
    };
    const down: ExpectedAlert = {
      alert: "QuireBrokerDown",
      labels: { instance: "b1", job: "quire" },
      summary: "Broker b1 is down",
    };
    const expected = new Map([100, end - 2, end].map((second) => [second, second === end ? [] : [down]]));
    assertFiring(series, expected);
    assertHaveFired(series, 5 * MINUTE, ["QuireBrokerDown"]);
  });
}

test("a failed scrape does not turn old errors into new ones", () => {
  const errors = {
    'quire_replicas_failed_total{instance="b2"}': always(1),
    'quire_requests_refused_total{instance="b2",reason="INTERNAL"}': always(1),
  };
  const series = unreachable(unreachable({ ...healthy, ...errors }, 2, 100, 104), 2, 700, 704);
  assertFiring(series, new Map([[100 + 15 * MINUTE, []]]));
});
