/** Kills the broker of a client's coordinator, and measures the pause in its commits. */
import type { EventEmitter } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { connectWith, systemClientPorts } from "../../../src/client/connect.js";
import { transactionService } from "../../../src/wire/services.js";
import type { EndTransactionsResponse } from "../../../src/wire/transaction-messages.js";
import type { Dial } from "../../../src/wire/transport.js";
import { untilComplete, withCluster } from "../../measure/with-cluster.js";
import type { Figures } from "../queues/rows.js";
import { quantile, repeatFor, type Session } from "./session.js";
import { type Commit, prepareSmall } from "./small-transactions.js";

const KILLS_PER_ROUND = 3;
const WARM_UP_MS = 8_000;
const BEFORE_KILL_MS = 1_000;
const AFTER_KILL_MS = 2_000;

/** The client does not tell its coordinator, but the answers to its commits do. */
function watchingDial(onCoordinator: (address: string) => void): Dial {
  return (address, options) => {
    const channel = systemClientPorts.dial(address, options);
    const open = channel.makeBidiStreamRequest;
    Reflect.set(channel, "makeBidiStreamRequest", (path: string, ...values: unknown[]): unknown => {
      const stream: EventEmitter = Reflect.apply(open, channel, [path, ...values]);
      if (path !== transactionService.EndTransactions.path) return stream;
      return stream.on("data", ({ response }: EndTransactionsResponse) => response?.coordinator && onCoordinator(response.coordinator.address));
    });
    return channel;
  };
}

async function longestPauseMs(commit: Commit, forMs: number): Promise<number> {
  let longestMs = 0;
  await repeatFor(forMs, async () => {
    const startMs = performance.now();
    await commit();
    longestMs = Math.max(longestMs, performance.now() - startMs);
  });
  return longestMs;
}

/** With one transaction at a time, the client reuses one producer, so no other coordinator can hide the pause. */
export function measureCoordinatorKilled({ share, rounds }: Session): Promise<Figures[]> {
  return withCluster(async ({ cluster }) => {
    let coordinator = "";
    const dial = watchingDial((address) => {
      coordinator = address;
    });
    await using quire = await connectWith({ brokers: cluster.addresses }, { ...systemClientPorts, dial });
    const commit = await prepareSmall(quire);
    const pauseMs = async (): Promise<number> => {
      await repeatFor(BEFORE_KILL_MS, commit);
      const pause = longestPauseMs(commit, AFTER_KILL_MS);
      // The kill comes at any step of a commit.
      await sleep(50);
      const broker = cluster.brokers.find(({ address }) => address === coordinator);
      if (broker === undefined) throw new Error(`no broker has the address of the coordinator, "${coordinator}"`);
      broker.signal("SIGKILL");
      await Promise.all([pause, broker.gone()]);
      await broker.start();
      await untilComplete(cluster);
      return await pause;
    };
    await repeatFor(WARM_UP_MS * share, commit);
    return await rounds(async () => {
      const pausesMs: number[] = [];
      while (pausesMs.length < KILLS_PER_ROUND * share) pausesMs.push(await pauseMs());
      return { pauseMedian: quantile(pausesMs, 0.5), pauseMax: quantile(pausesMs, 1) };
    });
  });
}
