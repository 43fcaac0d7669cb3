/** The writes that a cluster must serve while faults last. */
import type { KeyLedger } from "../../checkers/ledger/key-ledger.ts";
import type { Goal } from "../simulated-protocol.ts";
import type { Cast, Life, Stage } from "../stage/stage.ts";

const PARTITIONS = [0, 1, 2];
/** The keys of the shared topic begin with the name of their writer, and the number of its run. */
const WRITER = /^(.+)\.\d+-k/;

/** A refusal would also count as an answer, so each writer must get an acknowledgement again. */
export function newWrites({ world, ledger }: Stage): Cast {
  function* beforeLastWrites(): Iterable<Goal> {
    const sinceMs = world.nowMs;
    const writers = [...writersSince(ledger, 0)];
    const obstacles = (): string[] => {
      const served = writersSince(ledger, sinceMs);
      return writers.filter((writer) => !served.has(writer));
    };
    yield ["every writer is served", obstacles];
  }
  return { beforeLastWrites };
}

function writersSince({ byValue }: KeyLedger, sinceMs: number): Set<string> {
  const served = [...byValue.values()].filter(({ outcome, sentMs }) => outcome === "acknowledged" && sentMs >= sinceMs);
  return new Set(served.flatMap(({ key }) => WRITER.exec(key)?.[1] ?? []));
}

/** Creates a topic after the faults, and writes to each of its partitions. */
export function newTopic(stage: Stage): Cast {
  let isServed = false;
  const founder = async ({ quire, pause }: Life): Promise<void> => {
    await pause(200);
    if (!stage.areFaultsOver || isServed) return;
    const topic = quire.topic<number>("late");
    await topic.create({ partitions: PARTITIONS.length, replicas: 3, ifNotExists: true });
    await Promise.all(PARTITIONS.map((partition) => topic.send(partition, { partition })));
    isServed = true;
  };
  return { readers: { founder }, goals: () => [["a new topic is served", () => (isServed ? [] : ["it is not"])]] };
}
