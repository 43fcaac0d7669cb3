/** Offers a cluster three times its peak rate, and measures what it serves, and how soon it is back to normal. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ConfirmChannel } from "amqplib";
import { type Cluster, startCluster } from "../cluster.ts";
import { PEAK_MEMORY } from "../costs.ts";
import { type Load, perSecond, quantile } from "../scenario.ts";
import { BODY, declareBound, openChannels } from "./amqp-channels.ts";
import { type Bystander, startBystander } from "./start-bystander.ts";

const EXCHANGE = "amq.fanout";
/** With a fan-out, a message costs the brokers much more than the publishers, which share their cores. */
const QUEUES = 20;
const PUBLISHERS = 30;
const IN_FLIGHT_AT_PEAK = 100;
const TICK_MS = 10;
const TIMES = 3;
const RECOVERY_STEP_MS = 500;
const RECOVERY_MS_MAX = 120_000;

class Publisher {
  readonly counts = { confirmed: 0, refused: 0 };
  inFlight = 0;
  readonly #channel: ConfirmChannel;
  #hasRoom = true;

  constructor(channel: ConfirmChannel) {
    this.#channel = channel.on("drain", () => (this.#hasRoom = true));
  }

  /** Drops the messages for which the socket has no room. */
  offer(messages: number): void {
    for (let sent = 0; sent < messages && this.#hasRoom; sent++) {
      this.inFlight += 1;
      this.#hasRoom = this.#channel.publish(EXCHANGE, "", BODY, {}, (error) => {
        this.inFlight -= 1;
        this.counts[error ? "refused" : "confirmed"] += 1;
      });
    }
  }
}

const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);

/** Returns the confirmed messages per second. `offer` gets the time since the start. */
async function publishFor(
  publishers: readonly Publisher[],
  durationMs: number,
  offer: (passedMs: number) => void,
): Promise<number> {
  const confirmed = (): number => sumOf(publishers.map(({ counts }) => counts.confirmed));
  const [startMs, before] = [performance.now(), confirmed()];
  for (; performance.now() - startMs < durationMs; await sleep(TICK_MS)) offer(performance.now() - startMs);
  return perSecond(confirmed() - before, startMs);
}

async function electionsOf({ local }: Cluster): Promise<number> {
  const pages = await Promise.all(local.httpAddresses.map(async (at) => (await fetch(`http://${at}/metrics`)).text()));
  return sumOf(pages.map((page) => Number(/^quire_elections_won_total\S* (\S+)/m.exec(page)?.[1] ?? 0)));
}

/**
 * Returns the time until all messages have their outcome, and until the bystander's median is also below twice the
 * quiet one. Most of these messages wait in the kernel's socket buffers, which take about a megabyte for each
 * publisher.
 */
async function recovery(
  publishers: readonly Publisher[],
  bystander: Bystander,
  quietMs: number,
): Promise<{ drainedMs: number; normalMs: number }> {
  let drainedMs: number | undefined;
  for (const startMs = performance.now(); performance.now() - startMs < RECOVERY_MS_MAX;) {
    const passedMs = performance.now() - startMs;
    if (publishers.every(({ inFlight }) => inFlight === 0)) drainedMs ??= passedMs;
    await sleep(RECOVERY_STEP_MS);
    if (quantile(await bystander.takeWaits(), 0.5) < 2 * quietMs && drainedMs !== undefined)
      return { drainedMs, normalMs: passedMs };
  }
  return { drainedMs: drainedMs ?? Number.NaN, normalMs: Number.NaN };
}

export const overload: Load = async (setup) => async () => {
  const durationMs = 1_000 * (setup.turnSeconds ?? 30);
  await using cluster = await startCluster(setup, { http: true, listenerPortBases: { amqp: "free" } });
  const addresses = cluster.local.listenerAddresses("amqp");
  await using channels = await openChannels(addresses, setup.isSmoke ? 3 : PUBLISHERS);
  await declareBound(channels.all, { exchange: EXCHANGE, count: setup.isSmoke ? 2 : QUEUES });
  using bystander = await startBystander({ protocol: "AMQP", address: addresses[0] ?? "" });
  await sleep(durationMs / 6);
  const quietMs = quantile(await bystander.takeWaits(), 0.5);

  const publishers = channels.all.map((channel) => new Publisher(channel));
  const fillWindows = (): void => {
    for (const publisher of publishers) publisher.offer(IN_FLIGHT_AT_PEAK - publisher.inFlight);
  };
  await publishFor(publishers, 1_000 * (setup.warmUpSeconds ?? 15), fillWindows);
  const peak = await publishFor(publishers, durationMs / 3, fillWindows);
  const memoryMb = async (): Promise<number> =>
    Math.max(...[...(await cluster.probes.figures()).values()].map(({ peakBytes }) => peakBytes / 1e6));
  const [memoryBefore, electionsBefore] = await Promise.all([memoryMb(), electionsOf(cluster), bystander.takeWaits()]);

  let offeredEach = 0;
  const served = await publishFor(publishers, durationMs, (passedMs) => {
    const due = Math.floor((TIMES * peak * passedMs) / 1_000 / publishers.length) - offeredEach;
    offeredEach += due;
    for (const publisher of publishers) publisher.offer(due);
  });
  const [waits, back] = await Promise.all([bystander.takeWaits(), recovery(publishers, bystander, quietMs)]);
  return {
    "peak, messages/s": peak,
    "served under overload, share of the peak": served / peak,
    "the sockets are drained after, s": back.drainedMs / 1_000,
    "back to normal after, s": back.normalMs / 1_000,
    elections: (await electionsOf(cluster)) - electionsBefore,
    "refused messages": sumOf(publishers.map(({ counts }) => counts.refused)),
    "bystander's longest wait, ms": quantile(waits, 1),
    "peak memory of a broker before the overload, MB": memoryBefore,
    [PEAK_MEMORY]: await memoryMb(),
  };
};
