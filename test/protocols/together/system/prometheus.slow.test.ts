import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import kafkajs from "kafkajs";
import { systemClock } from "../../../../src/base/system-ports.ts";
import { systemPorts } from "../../../../src/node/broker-ports.ts";
import { MessageType } from "../../../../src/protocols/rocketmq/listener/messages.ts";
import { ruleExpressions } from "../../../deploy/alert-scenario.ts";
import { dashboardQueries } from "../../../deploy/dashboard.ts";
import { metricsIn } from "../../../deploy/metric-names.ts";
import { withoutPrometheus } from "../../../deploy/promtool.ts";
import { InProcessCluster } from "../../../support/in-process-cluster.ts";
import { PrometheusServer } from "../../../system/prometheus-server.ts";
import { SpawnedBroker } from "../../../system/spawned-broker.ts";
import { until } from "../../../system/test-cluster.ts";
import { RawClient } from "../../rocketmq/support/raw-client.ts";

/** Exists only while the free space shrinks, over at least a minute. */
const FORECAST = "quire_disk_full_seconds";
/** Exists only with TLS. */
const EXPIRY = "quire_certificate_expiry_timestamp_seconds";
/** This metric exists only while a broker is absent. The scenarios of rebuilds check it. */
const REBUILD = "quire_rebuild_phase";

/**
 * Sends records, some in transactions, and consumes them until it is stopped. One request is refused, because refusals
 * have no time series before the first.
 */
async function load(cluster: InProcessCluster): Promise<() => Promise<void>> {
  const quire = await cluster.connect();
  const orders = quire.topic<string>("orders");
  await orders.create({ partitions: 3, settings: { tiered: true } });
  const producer = new RawClient(systemPorts.dial(cluster.rocketmqAddresses[0] ?? "", {}), systemClock);
  const half = {
    topic: { name: "orders" },
    body: Buffer.from("x"),
    systemProperties: { messageId: "open", messageType: MessageType.TRANSACTION },
  };
  await producer.ok("SendMessage", { messages: [half] }).finally(() => producer.close());
  const consumer = await orders.consume("billing", () => {});
  const worker = await orders.work("mailer", () => {}, { concurrency: 100 });
  const kafka = new kafkajs.Kafka({
    brokers: [...cluster.kafkaAddresses],
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 20, maxRetryTime: 1_000 },
  });
  const kafkaConsumer = kafka.consumer({ groupId: "Audit", maxWaitTimeInMs: 200 });
  await kafkaConsumer.subscribe({ topics: ["orders"] });
  await kafkaConsumer.run({ eachBatch: async () => {} });
  await assert.rejects(orders.create());
  const stop = new AbortController();
  const sent = (async () => {
    while (!stop.signal.aborted) {
      await orders.sendAll(Array.from({ length: 10 }, () => "x".repeat(1_000)));
      await quire.transaction((tx) => tx.send(orders, "x"));
      await sleep(200);
    }
  })();
  return async () => {
    stop.abort();
    await sent;
    await Promise.all([consumer.close(), worker.close(), kafkaConsumer.disconnect()]);
  };
}

/** Returns the queries without data, and the labels of legends that are missing in the data. */
async function withoutData(prometheus: PrometheusServer, queries: typeof dashboardQueries): Promise<string[]> {
  const missing = queries
    .filter(({ expression }) => ![FORECAST, EXPIRY, REBUILD].some((metric) => expression.includes(metric)))
    .map(async ({ title, expression, labels }) => {
      const [series] = await prometheus.series(expression);
      return series === undefined
        ? [`${title}: ${expression}`]
        : labels.filter((label) => !(label in series)).map((label) => `${title}: ${label}`);
    });
  return (await Promise.all(missing)).flat();
}

/** Waits until a list of what is missing is empty. If it stays the same, the error has the list. */
async function untilEmpty(what: string, list: () => Promise<string[]>): Promise<void> {
  let missing: string[] = [];
  const isEmpty = async (): Promise<boolean> => {
    missing = await list();
    return missing.length === 0;
  };
  await until(what, isEmpty).catch(() => assert.deepEqual(missing, [], what));
}

test("Prometheus watches a cluster with the files of deploy", { skip: withoutPrometheus }, async (context) => {
  const store = await mkdtemp(join(tmpdir(), "quire-store-"));
  context.after(() => rm(store, { recursive: true, maxRetries: 3 }));
  await using cluster = await InProcessCluster.start({
    http: true,
    kafka: true,
    rocketmq: true,
    flags: ["--tiering-store", store],
  });
  await using killed = await SpawnedBroker.replace(cluster, 2);
  await using prometheus = await PrometheusServer.start(cluster.folder, cluster.httpAddresses);
  const stopLoad = await load(cluster);
  const aboutAlerts = (query: { readonly expression: string }): boolean => query.expression.includes("ALERTS{");

  await context.test("it reaches every broker", () =>
    until("three targets are up", async () => (await prometheus.series('up{job="quire"} == 1')).length === 3),
  );

  await context.test("every metric of the alerts exists, with the labels that they select by", async () => {
    const selectors = ruleExpressions
      .flatMap(metricsIn)
      .map(({ name, labels }) => ({ title: name, expression: name, labels }));
    await untilEmpty("all metrics exist", () => withoutData(prometheus, selectors));
  });

  await context.test("every query of the dashboard has data", () =>
    untilEmpty("all queries have data", () =>
      withoutData(
        prometheus,
        dashboardQueries.filter((query) => !aboutAlerts(query)),
      ),
    ),
  );

  await stopLoad();
  await context.test("a killed broker is an alert and a critical problem until its return", async () => {
    const down = `QuireBrokerDown ${cluster.httpAddresses[1]}`;
    const critical = async (): Promise<boolean> =>
      (await prometheus.series('max(quire_problems{severity="critical"}) > 0')).length > 0;
    await killed.kill();
    await until("an alert names the broker", async () => (await prometheus.firing()).includes(down));
    await until("the metrics count a problem", critical);
    await untilEmpty("the dashboard shows the alert", () =>
      withoutData(prometheus, dashboardQueries.filter(aboutAlerts)),
    );
    await killed.start();
    await until("the alert ends", async () => !(await prometheus.firing()).includes(down));
    await until("the metrics count no problem", async () => !(await critical()));
  });
});
