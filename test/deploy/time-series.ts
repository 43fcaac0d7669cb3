const BROKERS = [1, 2, 3];

/** The value of a time series at a time in seconds. Undefined while the time series does not exist. */
export type Values = (second: number) => number | undefined;
/** Time series by metric and labels, without `cluster`. */
export type Series = Readonly<Record<string, Values>>;

export const always =
  (value: number): Values =>
  () =>
    value;
export const growing =
  (perSecond: number): Values =>
  (second) =>
    perSecond * second;
/** @param start in seconds */
export const from =
  (start: number, before: number | undefined, after: number): Values =>
  (second) =>
    second < start ? before : after;
/** @param start in seconds @param end in seconds */
export const between =
  (start: number, end: number, inside: number, outside: number): Values =>
  (second) =>
    second >= start && second < end ? inside : outside;

/**
 * Returns the name of a time series of the queue group `mailer`.
 *
 * @param metric without `quire_queue_`; a further label may follow a space
 */
export function ofQueue(metric: string, nodeId = 1): string {
  const [name, ...labels] = metric.split(" ");
  return `quire_queue_${name}{${[`instance="b${nodeId}"`, 'group="mailer"', 'topic="orders"', ...labels].join(",")}}`;
}

const BUSY_QUEUE: Series = {
  'jobs state="waiting"': always(4),
  'jobs state="dead"': always(0),
  oldest_waiting_seconds: always(0.1),
  workers: always(2),
  paused: always(0),
  held_keys: always(0),
  full_partitions: always(0),
  'finished_jobs_total outcome="done"': growing(10),
  'finished_jobs_total outcome="dead_letter"': always(0),
};

/** Returns the time series of the queue group `mailer` that differ on all brokers from those of a healthy cluster. */
export const queueOnAll = (series: Series): Series =>
  Object.fromEntries(
    BROKERS.flatMap((nodeId) => Object.entries(series).map(([name, values]) => [ofQueue(name, nodeId), values])),
  );

/** A queue group whose jobs wait longer and longer, because it has no workers. */
export const DESERTED: Series = {
  workers: always(0),
  'finished_jobs_total outcome="done"': always(7),
  oldest_waiting_seconds: (second) => 400 + second,
};

/** What a healthy cluster with some load exports: three brokers, of which the first is the controller. */
export const healthy: Series = Object.fromEntries(BROKERS.flatMap((nodeId) => Object.entries(metricsOf(nodeId))));

function metricsOf(nodeId: number): Series {
  const own = `instance="b${nodeId}"`;
  const others = BROKERS.filter((other) => other !== nodeId);
  const delays = others.flatMap((other) => [
    [`quire_replication_delay_seconds_sum{${own},broker="${other}"}`, growing(0.3)],
    [`quire_replication_delay_seconds_count{${own},broker="${other}"}`, growing(100)],
  ]);
  return {
    [`up{${own},job="quire"}`]: always(1),
    [`process_start_time_seconds{${own},job="quire"}`]: always(1),
    [`nodejs_eventloop_lag_p99_seconds{${own},job="quire"}`]: always(0.012),
    [`quire_brokers{${own}}`]: always(3),
    [`quire_brokers_connected{${own}}`]: always(3),
    [`quire_controller{${own}}`]: always(nodeId === 1 ? 1 : 0),
    [`quire_partitions_leaderless{${own}}`]: always(0),
    [`quire_partitions_under_replicated{${own}}`]: always(0),
    [`quire_elections_won_total{${own}}`]: always(7),
    [`quire_replicas_failed_total{${own}}`]: always(0),
    [`quire_requests_refused_total{${own},reason="NOT_LEADER"}`]: growing(0.1),
    [`quire_insecure{${own},missing="logins"}`]: always(0),
    [`quire_certificate_expiry_timestamp_seconds{${own},kind="broker"}`]: always(365 * 86_400),
    [`quire_disk_refuses_records{${own}}`]: always(0),
    [`quire_disk_sick{${own},reason="full"}`]: always(0),
    [`quire_disk_sick{${own},reason="hung"}`]: always(0),
    [`quire_disk_sick{${own},reason="failing"}`]: always(0),
    [`quire_disk_full_seconds{${own}}`]: always(30 * 86_400),
    [`quire_journal_sync_duration_seconds_sum{${own}}`]: growing(0.2),
    [`quire_journal_sync_duration_seconds_count{${own}}`]: growing(100),
    [`quire_group_lag_records{${own},group="billing",topic="orders"}`]: always(20),
    [`quire_group_lag_seconds{${own},group="billing",topic="orders"}`]: always(0.2),
    [`quire_group_stalled_seconds{${own},group="billing",topic="orders"}`]: always(0),
    ...Object.fromEntries(Object.entries(BUSY_QUEUE).map(([name, values]) => [ofQueue(name, nodeId), values])),
    ...Object.fromEntries(delays),
  };
}

/** Returns the same time series for a broker that cannot be reached from second `from` until second `until`. */
export function unreachable(series: Series, nodeId: number, from: number, until = Number.POSITIVE_INFINITY): Series {
  const changed = Object.entries(series).filter(([name]) => name.includes(`instance="b${nodeId}"`));
  const isDown = (second: number): boolean => second >= from && second < until;
  const values =
    (name: string, before: Values): Values =>
    (second) =>
      !isDown(second) ? before(second) : name.startsWith("up{") ? 0 : undefined;
  return { ...series, ...Object.fromEntries(changed.map(([name, before]) => [name, values(name, before)])) };
}
