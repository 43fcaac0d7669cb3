/** Brokers park every partition that is idle for a moment, and one client uses a topic rarely enough for that. */
import { text } from "../../../../src/client/index.ts";
import { violation } from "../../checkers/violation.ts";
import { ignoreRefusal } from "../queues/sim-worker.ts";
import type { Cast, Life, Stage } from "../stage/stage.ts";
import type { Feature } from "./feature.ts";

const QUIET = "quiet";
const PARKED = "parked replicas";
const WRITES = "writes to parked partitions";
const LOOK_MS = 100;

export const parkingFeature: Feature = {
  name: "parking",
  alsoOnceIn: 4,
  paths: [PARKED, WRITES],
  flags: { "parking-open-replicas-max": "0", "parking-idle-ms": "300" },
  cast,
};

function cast(stage: Stage): Cast {
  const acknowledged: string[] = [];
  let isRead = false;
  const isParked = (): boolean =>
    stage.brokers.some(({ routing }) =>
      routing?.view.topic(QUIET)?.assignments.every(({ replicaSetId }) => routing.view.standIn?.(replicaSetId)),
    );
  const write = async (life: Life): Promise<void> => {
    for (let count = 0; life.isOn(); count++) {
      await life.pause(life.random.between(0, 4_000));
      const value = `${life.name} ${life.number} ${count}`;
      const wasParked = isParked();
      if ((await life.quire.topic(QUIET, { serializer: text }).send(value).catch(ignoreRefusal)) === undefined)
        continue;
      acknowledged.push(value);
      if (wasParked) stage.count(WRITES);
    }
  };
  const read = async (life: Life): Promise<void> => {
    await life.pause(1_000);
    if (!stage.areFaultsOver) return;
    const expected = [...acknowledged];
    const stored: string[] = [];
    for await (const { value } of life.quire
      .topic(QUIET, { serializer: text })
      .read({ from: "earliest", to: "latest" }))
      stored.push(value);
    const kept = stored.filter((value) => expected.includes(value));
    if (String(kept) !== String(expected))
      throw violation("a parked partition keeps its records in order", QUIET, String(expected), String(kept));
    isRead = true;
  };
  return {
    async prepare({ quire }) {
      watch(stage);
      await quire.topic(QUIET).create({ partitions: 1, ifNotExists: true });
    },
    writers: { "quiet-writer": write },
    readers: { "quiet-reader": read },
    goals: () => [["the quiet topic is read", () => (isRead ? [] : ["it is not"])]],
  };
}

const watched = new WeakSet<Stage>();

/** Counts the parked replicas. After the faults it keeps all replicas open, because the last checks look into them. */
function watch(stage: Stage): void {
  if (watched.has(stage)) return;
  watched.add(stage);
  const look = (): void => {
    for (const { replicas, process } of stage.brokers) {
      if (replicas === undefined || process?.isAlive !== true) continue;
      if (replicas.parked.size > 0) stage.count(PARKED);
      if (!stage.areFaultsOver) continue;
      replicas.park = () => undefined;
      process.clock.soon(() => {
        for (const { replicaSetId } of replicas.parked.all()) replicas.parked.onNeeded(replicaSetId);
      });
    }
    stage.world.after(LOOK_MS, "parking", look);
  };
  look();
}
