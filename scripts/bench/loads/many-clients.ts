import { RecordValues } from "../../../src/tools/bench/workers/record-values.js";
import type { Client } from "../builds.js";
import { startCluster } from "../cluster.js";
import { CLIENT_CPU, ownCpuUs } from "../costs.js";
import { type Load, perSecond, quantile, type Work, warmUp } from "../scenario.js";

const WARM_UP_SECONDS = 30;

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
  const value = new RecordValues(1_024).create(0);
  const run = async (durationMs: number): Promise<Work> => {
    const [startMs, beforeUs] = [performance.now(), ownCpuUs()];
    const latenciesMs: number[] = [];
    const senders = topics.map(async (topic) => {
      do {
        const sentMs = performance.now();
        await topic.send(value);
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
};
