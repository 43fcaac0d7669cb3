/** Lets `promtool` evaluate `deploy/alerts.yml` for the cause of each alert. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { alertRules, assertFiring, type ExpectedAlert } from "../alert-scenario.ts";
import {
  always,
  DESERTED,
  from,
  growing,
  healthy,
  ofQueue,
  queueOnAll,
  type Series,
  unreachable,
} from "../time-series.ts";
import { diskCases } from "./disk-cases.ts";
import { linkCases } from "./link-cases.ts";
import { rebuildCases } from "./rebuild-cases.ts";
import { storeCases } from "./store-cases.ts";
import { verificationCases } from "./verification-cases.ts";
import "./false-alarms.ts";

interface Case {
  readonly claim: string;
  /** The time series that differ from those of a healthy cluster. */
  readonly series: Series;
  /** Seconds after which the alerts fire. */
  readonly after: number;
  /** Seconds after which no alert fires yet. */
  readonly notAfter?: number;
  readonly alerts: readonly ExpectedAlert[];
}

const clusterCases: readonly Case[] = [
  {
    claim: "a dead broker is an alert with the next scrape",
    series: { ...unreachable(healthy, 3, 10), 'quire_brokers_connected{instance="b1"}': from(10, 3, 2) },
    notAfter: 8,
    after: 10,
    alerts: [{ alert: "QuireBrokerDown", labels: { instance: "b3", job: "quire" }, summary: "Broker b3 is down" }],
  },
  {
    claim: "a broker that only Prometheus cannot reach is not reported as down",
    series: unreachable(healthy, 3, 10),
    notAfter: 36,
    after: 42,
    alerts: [
      {
        alert: "QuireMetricsMissing",
        labels: { instance: "b3", job: "quire" },
        summary: "Prometheus gets no metrics from b3, although the broker runs",
      },
    ],
  },
  {
    claim: "two dead brokers of three leave partitions without a leader, and the cluster without a controller",
    series: {
      ...unreachable(unreachable(healthy, 2, 10), 3, 10),
      'quire_brokers_connected{instance="b1"}': from(10, 3, 1),
      'quire_partitions_leaderless{instance="b1"}': from(10, 0, 12),
      'quire_controller{instance="b1"}': from(10, 1, 0),
    },
    after: 20,
    alerts: [
      ...["b2", "b3"].map((instance) => ({
        alert: "QuireBrokerDown",
        labels: { instance, job: "quire" },
        summary: `Broker ${instance} is down`,
      })),
      { alert: "QuirePartitionsLeaderless", summary: "12 partitions have no leader" },
      { alert: "QuireNoController", summary: "The cluster has no controller" },
    ],
  },
  {
    claim: "partitions that lack a replica for minutes are an alert",
    series: {
      'quire_partitions_under_replicated{instance="b2"}': always(4),
      'quire_partitions_under_replicated{instance="b3"}': always(3),
    },
    notAfter: 110,
    after: 120,
    alerts: [
      { alert: "QuirePartitionsUnderReplicated", summary: "7 partitions have a replica that is down or lacks records" },
    ],
  },
  {
    claim: "a replica that fails is an alert at once",
    series: { 'quire_replicas_failed_total{instance="b2"}': from(60, 0, 1) },
    notAfter: 58,
    after: 60,
    alerts: [
      {
        alert: "QuireReplicaFailed",
        labels: { instance: "b2" },
        summary: "Replicas of broker b2 stopped because of an error",
      },
    ],
  },
  {
    claim: "a replica that failed before the first scrape is an alert, too",
    series: { 'quire_replicas_failed_total{instance="b2"}': always(1) },
    after: 2,
    alerts: [
      {
        alert: "QuireReplicaFailed",
        labels: { instance: "b2" },
        summary: "Replicas of broker b2 stopped because of an error",
      },
    ],
  },
  {
    claim: "elections that do not end are an alert",
    series: { 'quire_elections_won_total{instance="b2"}': growing(0.05) },
    notAfter: 590,
    after: 630,
    alerts: [
      { alert: "QuireManyElections", summary: "Partitions have elected new leaders in every minute of the last ten" },
    ],
  },
  {
    claim: "a broker that restarts again and again is an alert",
    series: { 'process_start_time_seconds{instance="b2",job="quire"}': (second) => Math.floor(second / 40) },
    notAfter: 100,
    after: 120,
    alerts: [
      {
        alert: "QuireBrokerRestarts",
        labels: { instance: "b2", job: "quire" },
        summary: "Broker b2 has started 3 times in 15 minutes",
      },
    ],
  },
  {
    claim: "Prometheus without brokers is an alert",
    series: Object.fromEntries(Object.keys(healthy).map((name) => [name, () => undefined])),
    notAfter: 50,
    after: 60,
    alerts: [
      { alert: "QuireNotWatched", labels: { cluster: "", job: "quire" }, summary: "Prometheus watches no broker" },
    ],
  },
];

const diskOfAll: Series = Object.fromEntries(
  ["b1", "b2", "b3"].map((instance) => [
    `quire_journal_sync_duration_seconds_sum{instance="${instance}"}`,
    growing(30),
  ]),
);

const brokerCases: readonly Case[] = [
  {
    claim: "a disk that is full within a day is an alert",
    series: { 'quire_disk_full_seconds{instance="b2"}': always(36_000) },
    notAfter: 290,
    after: 300,
    alerts: [
      { alert: "QuireDiskFullSoon", labels: { instance: "b2" }, summary: "The disk of broker b2 is full in 10h 0m 0s" },
    ],
  },
  {
    claim: "the broker that stores records far later than the others is named",
    series: {
      'quire_replication_delay_seconds_sum{instance="b1",broker="2"}': growing(20),
      'quire_replication_delay_seconds_sum{instance="b3",broker="2"}': growing(20),
    },
    notAfter: 50,
    after: 70,
    alerts: [
      {
        alert: "QuireBrokerSlow",
        labels: { broker: "2" },
        summary: "Broker 2 needs 200ms to store a record, far longer than the others",
      },
    ],
  },
  {
    claim: "a slow broker is also named if only one leader has traffic",
    series: {
      ...Object.fromEntries(
        Object.keys(healthy).flatMap((name) =>
          /^quire_replication_delay.*"b[23]"/.test(name) ? [[name, always(0)]] : [],
        ),
      ),
      'quire_replication_delay_seconds_sum{instance="b1",broker="2"}': growing(20),
    },
    after: 70,
    alerts: [
      {
        alert: "QuireBrokerSlow",
        labels: { broker: "2" },
        summary: "Broker 2 needs 200ms to store a record, far longer than the others",
      },
    ],
  },
  {
    claim: "a disk that syncs far slower than the others is an alert",
    series: { 'quire_journal_sync_duration_seconds_sum{instance="b2"}': growing(10) },
    after: 70,
    alerts: [
      { alert: "QuireDiskSlow", labels: { instance: "b2" }, summary: "The disk of broker b2 needs 100ms for a sync" },
    ],
  },
  {
    claim: "a slow disk is also an alert if only two brokers sync",
    series: {
      'quire_journal_sync_duration_seconds_sum{instance="b2"}': growing(10),
      'quire_journal_sync_duration_seconds_count{instance="b3"}': always(0),
    },
    after: 70,
    alerts: [
      { alert: "QuireDiskSlow", labels: { instance: "b2" }, summary: "The disk of broker b2 needs 100ms for a sync" },
    ],
  },
  {
    claim: "disks that are all slow are alerts",
    series: diskOfAll,
    after: 70,
    alerts: ["b1", "b2", "b3"].map((instance) => ({
      alert: "QuireDiskSlow",
      labels: { instance },
      summary: `The disk of broker ${instance} needs 300ms for a sync`,
    })),
  },
  {
    claim: "an event loop that is late for a minute is an alert",
    series: { 'nodejs_eventloop_lag_p99_seconds{instance="b2",job="quire"}': always(0.4) },
    notAfter: 50,
    after: 62,
    alerts: [
      {
        alert: "QuireEventLoopLate",
        labels: { instance: "b2", job: "quire" },
        summary: "The event loop of broker b2 is up to 400ms late",
      },
    ],
  },
  {
    claim: "the first internal error of a broker is an alert",
    series: { 'quire_requests_refused_total{instance="b2",reason="INTERNAL"}': from(60, undefined, 1) },
    notAfter: 58,
    after: 60,
    alerts: [
      {
        alert: "QuireBrokerErrors",
        labels: { instance: "b2", reason: "INTERNAL" },
        summary: "Broker b2 failed to answer requests (INTERNAL)",
      },
    ],
  },
  {
    claim: "a broker that refuses requests for minutes because of its limits is an alert",
    series: { 'quire_requests_refused_total{instance="b2",reason="THROTTLED"}': growing(3) },
    notAfter: 110,
    after: 130,
    alerts: [
      {
        alert: "QuireRequestsThrottled",
        labels: { instance: "b2", reason: "THROTTLED" },
        summary: "Broker b2 refuses 3 requests per second (THROTTLED)",
      },
    ],
  },
  {
    claim: "the first records that are too large are an alert",
    series: { 'quire_requests_refused_total{instance="b2",reason="RECORD_TOO_LARGE"}': from(310, undefined, 4) },
    after: 380,
    alerts: [
      {
        alert: "QuireRequestsInvalid",
        labels: { reason: "RECORD_TOO_LARGE" },
        summary: "Brokers refused 4 requests in 5 minutes (RECORD_TOO_LARGE)",
      },
    ],
  },
  {
    claim: "records that are too large are an alert",
    series: { 'quire_requests_refused_total{instance="b2",reason="RECORD_TOO_LARGE"}': growing(0.1) },
    after: 400,
    alerts: [
      {
        alert: "QuireRequestsInvalid",
        labels: { reason: "RECORD_TOO_LARGE" },
        summary: "Brokers refused 30 requests in 5 minutes (RECORD_TOO_LARGE)",
      },
    ],
  },
];

const ofGroup = (metric: string): string => `quire_group_${metric}{instance="b2",group="billing",topic="orders"}`;
const billing = { group: "billing", topic: "orders" };

const groupCases: readonly Case[] = [
  {
    claim: "a consumer group that is minutes behind and falls further behind is an alert",
    series: { [ofGroup("lag_seconds")]: growing(0.5) },
    notAfter: 710,
    after: 730,
    alerts: [
      {
        alert: "QuireGroupFallsBehind",
        labels: billing,
        summary: "Consumer group billing is 6m 5s behind in topic orders and falls further behind",
      },
    ],
  },
  {
    claim: "a consumer group that makes no progress for a minute is an alert",
    series: { [ofGroup("stalled_seconds")]: growing(1) },
    notAfter: 60,
    after: 62,
    alerts: [
      {
        alert: "QuireGroupStalled",
        labels: billing,
        summary: "Consumer group billing has made no progress in a partition of topic orders for 1m 2s",
      },
    ],
  },
  {
    claim: "a Kafka group that makes no progress is an alert of its own kind",
    series: { [ofGroup("stalled_seconds").replace("quire_", "quire_kafka_")]: always(62) },
    after: 10,
    alerts: [
      {
        alert: "QuireGroupStalled",
        labels: { ...billing, kind: "kafka" },
        summary: "Consumer group billing has made no progress in a partition of topic orders for 1m 2s",
      },
    ],
  },
];

const ofMailer = (alert: string, summary: string): ExpectedAlert[] => [
  { alert, labels: { group: "mailer", topic: "orders" }, summary: `Queue group mailer of topic orders ${summary}` },
];
const DEAD_LETTER: Series = {
  [ofQueue('jobs state="dead"')]: from(20, 0, 1),
  [ofQueue('finished_jobs_total outcome="dead_letter"')]: from(20, 0, 1),
};

const queueCases: readonly Case[] = [
  {
    claim: "jobs without a worker are one alert, however long they wait",
    series: queueOnAll(DESERTED),
    notAfter: 110,
    after: 130,
    alerts: ofMailer("QuireQueueNoWorker", "has waiting jobs (12) and no worker"),
  },
  {
    claim: "a job that waits for minutes although there are workers is an alert",
    series: { [ofQueue("oldest_waiting_seconds")]: always(400) },
    notAfter: 110,
    after: 130,
    alerts: ofMailer("QuireQueueBehind", "has a job that has waited for 6m 40s"),
  },
  {
    claim: "a new dead letter is an alert",
    series: DEAD_LETTER,
    notAfter: 18,
    after: 22,
    alerts: ofMailer("QuireQueueDeadLetters", "has new dead letters (1 in all)"),
  },
  {
    claim: "a dead letter before the first scrape of a new group is an alert",
    series: Object.fromEntries(Object.keys(DEAD_LETTER).map((name) => [name, from(910, undefined, 1)])),
    after: 920,
    alerts: ofMailer("QuireQueueDeadLetters", "has new dead letters (1 in all)"),
  },
  {
    claim: "a dead letter that holds its key is one alert",
    series: {
      ...DEAD_LETTER,
      [ofQueue("held_keys")]: from(20, 0, 1),
      [ofQueue("oldest_waiting_seconds", 2)]: always(400),
    },
    notAfter: 18,
    after: 130,
    alerts: ofMailer("QuireQueueKeysHeld", "has keys (1) whose jobs wait behind a dead letter"),
  },
  {
    claim: "a partition that begins no new jobs for a minute is an alert",
    series: { [ofQueue("full_partitions")]: always(2) },
    notAfter: 50,
    after: 62,
    alerts: ofMailer("QuireQueueFull", "begins no new jobs in 2 of its partitions"),
  },
];

const transactionCases: readonly Case[] = [
  {
    claim: "a transaction that is open for a minute is one alert, on however many brokers it is open",
    series: {
      'quire_transaction_oldest_open_seconds{instance="b1"}': from(20, 15, 90),
      'quire_transaction_oldest_open_seconds{instance="b2"}': from(20, 0, 80),
    },
    notAfter: 18,
    after: 26,
    alerts: [
      { alert: "QuireTransactionOpenLong", summary: "A transaction has been open for 1m 30s and holds up readers" },
    ],
  },
  {
    claim: "the dead half messages of a topic are one alert, and undecided ones are none",
    series: {
      'quire_half_messages{instance="b1",topic="orders",state="undecided"}': from(20, 9, 7),
      'quire_half_messages{instance="b1",topic="orders",state="dead"}': from(20, 0, 2),
      'quire_half_messages{instance="b2",topic="orders",state="dead"}': from(20, 0, 1),
    },
    notAfter: 18,
    after: 26,
    alerts: [
      {
        alert: "QuireHalfMessagesDead",
        labels: { topic: "orders" },
        summary: "Topic orders has dead half messages (3 in all)",
      },
    ],
  },
];

const DAY = 86_400;
const EXPIRY = 'quire_certificate_expiry_timestamp_seconds{instance="b2",kind="broker"}';
const ofCertificate = { instance: "b2", kind: "broker" };

const securityCases: readonly Case[] = [
  {
    claim: "a certificate is an alert from 30 days before it expires",
    series: { [EXPIRY]: always(30 * DAY + 12) },
    notAfter: 10,
    after: 20,
    alerts: [
      {
        alert: "QuireCertificateExpires",
        labels: ofCertificate,
        summary: "A certificate of broker b2 (broker) expires in 29d 23h 59m 52s",
      },
    ],
  },
  {
    claim: "a certificate in its last three days is one critical alert",
    series: { [EXPIRY]: always(3 * DAY) },
    after: 10,
    alerts: [
      {
        alert: "QuireCertificateExpiresNow",
        labels: ofCertificate,
        summary: "A certificate of broker b2 (broker) expires within three days, or has expired",
      },
    ],
  },
  {
    claim: "brokers that lack the same protection are one alert",
    series: {
      'quire_insecure{instance="b1",missing="logins"}': always(1),
      'quire_insecure{instance="b2",missing="logins"}': always(1),
    },
    after: 10,
    alerts: [
      {
        alert: "QuireBrokerInsecure",
        labels: { missing: "logins" },
        summary: "Brokers (2) listen beyond loopback and do not require logins",
      },
    ],
  },
];

const mqttCases: readonly Case[] = [
  {
    claim: "lost MQTT messages, a nearly full coordinator and a stuck outbox are alerts, and expired messages are none",
    series: {
      'quire_mqtt_dropped_total{instance="b2",reason="retention"}': from(10, 0, 1),
      'quire_mqtt_dropped_total{instance="b2",reason="message_expired"}': growing(1),
      'quire_mqtt_coordinator_used_ratio{instance="b2"}': from(10, 0.7, 0.9),
      'quire_mqtt_outbox_oldest_seconds{instance="b2"}': from(10, 5, 40),
    },
    notAfter: 8,
    after: 20,
    alerts: [
      {
        alert: "QuireMqttMessagesLost",
        labels: { reason: "retention" },
        summary: "Brokers dropped MQTT messages (retention)",
      },
      { alert: "QuireMqttCoordinatorFull", summary: "An MQTT coordinator is 90% full" },
      { alert: "QuireMqttOutboxStuck", summary: "MQTT wills or messages with QoS 2 have waited 40s for their topic" },
    ],
  },
];

const cases: readonly Case[] = [
  ...clusterCases,
  ...linkCases,
  ...diskCases,
  ...brokerCases,
  ...groupCases,
  ...queueCases,
  ...transactionCases,
  ...mqttCases,
  ...rebuildCases,
  ...storeCases,
  ...verificationCases,
  ...securityCases,
];
for (const { claim, series, after, notAfter, alerts } of cases) {
  test(claim, () => {
    const before: [number, ExpectedAlert[]][] = notAfter === undefined ? [] : [[notAfter, []]];
    assertFiring({ ...healthy, ...series }, new Map([...before, [after, alerts]]));
  });
}

test("every alert has a test", () => {
  const tested = new Set(cases.flatMap(({ alerts }) => alerts.map(({ alert }) => alert)));
  assert.deepEqual(
    alertRules.map(({ alert }) => alert).filter((alert) => !tested.has(alert)),
    [],
  );
});
