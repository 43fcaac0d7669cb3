import { Agent, request } from "node:http";
import { RecordValues } from "../../../src/tools/bench/workers/record-values.ts";
import type { Client } from "../builds.ts";
import { type Cluster, startCluster } from "../cluster.ts";
import { CLIENT_CPU, ownCpuUs } from "../costs.ts";
import { type Load, perSecond, quantile, type Setup, type Turn, type Work, warmUp } from "../scenario.ts";

const WARM_UP_SECONDS = 30;

type Send = (value: Uint8Array) => Promise<unknown>;

/**
 * The load of `quire bench produce --producers 64 --under-way 1`, on brokers that stay warm and whose steps are
 * counted.
 */
export const manyClients: Load = async (setup) => {
  const { connect, bytes } = (await import(setup.build.client)) as Client;
  const cluster = await startCluster(setup);
  const { name } = await cluster.createTopic("load", { partitions: 6 });
  const clients = await Promise.all(
    Array.from({ length: setup.isSmoke ? 4 : 64 }, () => connect({ brokers: cluster.local.addresses })),
  );
  const topics = clients.map((quire) => quire.topic(name, { serializer: bytes }));
  return await awaitEach(
    setup,
    cluster,
    topics.map((topic) => (value) => topic.send(value)),
  );
};

/** The same over HTTP. Each client keeps one connection to one broker. */
export const httpClients: Load = async (setup) => {
  const cluster = await startCluster(setup, { http: true, flags: ["--http-api", "on"] });
  const { name } = await cluster.createTopic("load", { partitions: 6 });
  const { httpAddresses } = cluster.local;
  const sends = Array.from({ length: setup.isSmoke ? 4 : 64 }, (_, at): Send => {
    const url = `http://${httpAddresses[at % httpAddresses.length]}/v1/topics/${name}/records`;
    const options = { method: "POST", agent: new Agent({ keepAlive: true }) };
    return (value) =>
      new Promise((resolve, reject) => {
        const posted = request(url, options, (response) => {
          if (response.statusCode !== 200) reject(new Error(`a send has the status ${response.statusCode}`));
          response.resume().on("end", () => resolve(undefined));
        });
        posted.on("error", reject).end(value);
      });
  });
  return await awaitEach(setup, cluster, sends);
};

async function awaitEach(setup: Setup, cluster: Cluster, sends: readonly Send[]): Promise<Turn> {
  const value = new RecordValues(1_024).create(0);
  const run = async (durationMs: number): Promise<Work> => {
    const [startMs, beforeUs] = [performance.now(), ownCpuUs()];
    const latenciesMs: number[] = [];
    const senders = sends.map(async (send) => {
      do {
        const sentMs = performance.now();
        await send(value);
        latenciesMs.push(performance.now() - sentMs);
      } while (performance.now() - startMs < durationMs);
    });
    await Promise.all(senders);
    const count = latenciesMs.length;
    const figures = {
      "records/s": perSecond(count, startMs),
      [CLIENT_CPU]: (ownCpuUs() - beforeUs) / count,
      "acknowledgement, p50, ms": quantile(latenciesMs, 0.5),
      "acknowledgement, p99, ms": quantile(latenciesMs, 0.99),
    };
    return { count, figures };
  };
  return await warmUp(setup, { warmUpSeconds: WARM_UP_SECONDS, meter: cluster.meter("record"), run });
}
