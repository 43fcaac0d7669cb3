import { machineMonotonicMs } from "../../base/system-ports.ts";
import type { CreateTopicOptions } from "../../client/index.ts";
import type { BrokerProcess } from "../local-cluster/broker-process.ts";
import { folderBytes } from "./bench-folder.ts";
import { Load } from "./load.ts";
import type { Measured } from "./result.ts";
import { fillTopic } from "./steady-load.ts";
import type { Testbed } from "./testbed.ts";
import { measurePhase, showDuring } from "./watch-load.ts";
import type { ProduceJob } from "./workers/worker-messages.ts";

interface RecoveryPlan {
  readonly topic: CreateTopicOptions;
  /** The size to which `filling` fills the topic first. */
  readonly bytes: number;
  readonly filling: readonly ProduceJob[];
}

/** Measures how long a broker with a large log needs to start, after a clean stop and after SIGKILL. */
export async function measureRecovery(testbed: Testbed, { topic, bytes, filling }: RecoveryPlan): Promise<Measured> {
  testbed.checkFreeSpace(bytes, topic.replicas);
  await testbed.createTopic(topic);
  const filled = await fillTopic(testbed, filling, bytes);
  const broker = testbed.cluster.broker(testbed.options.cluster);
  const logBytes = folderBytes(testbed.dataFolder(broker.nodeId));
  await broker.stop();
  const stopped = await showDuring(testbed.host, "restart after a clean stop", restart(testbed, broker));
  broker.signal("SIGKILL");
  await broker.gone();
  const killed = await showDuring(testbed.host, "restart after SIGKILL", restart(testbed, broker));
  const noLoad = await Load.start(testbed, []);
  const after = await measurePhase(testbed, noLoad, "after", async () => {});
  return {
    phases: [after],
    totals: filled.totals,
    figures: {
      logBytes,
      fillMegabytesPerSecond: filled.megabytesPerSecond,
      stoppedListensMs: stopped.listensMs,
      stoppedWholeMs: stopped.completeMs,
      killedListensMs: killed.listensMs,
      killedWholeMs: killed.completeMs,
    },
  };
}

/** Starts the broker. Returns the times until it listens for clients, and until the cluster is complete. */
async function restart(
  testbed: Testbed,
  broker: BrokerProcess,
): Promise<{ readonly listensMs: number; readonly completeMs: number }> {
  const startMs = machineMonotonicMs();
  await broker.start();
  const listensMs = machineMonotonicMs() - startMs;
  await testbed.untilComplete();
  return { listensMs, completeMs: machineMonotonicMs() - startMs };
}
