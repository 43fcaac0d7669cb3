import type { NodeId } from "../../base/ids.js";
import { allTopics } from "../all-topics.js";
import { finalBrokers } from "../metadata/partition-move.js";
import type { MoveRequest } from "../move-info.js";
import { BrokerChooser, type ChooserView } from "./choose-brokers.js";

export interface Evacuation {
  readonly moves: readonly MoveRequest[];
  /** The number of partitions for which no other broker is connected and has room. */
  readonly stranded: number;
}

/** Plans moves for the partitions that would otherwise keep a replica on a leaving broker. */
export function planEvacuation(view: ChooserView, hasRoom: (broker: NodeId) => boolean): Evacuation {
  const leaving = new Set(view.brokers().flatMap(({ nodeId, state }) => (state === "leaving" ? nodeId : [])));
  const moves: MoveRequest[] = [];
  let stranded = 0;
  let chooser: BrokerChooser | undefined;
  for (const topic of leaving.size === 0 ? [] : allTopics(view)) {
    for (const partition of topic.assignments) {
      const before = finalBrokers(partition);
      if (!before.some((nodeId) => leaving.has(nodeId))) continue;
      chooser ??= new BrokerChooser(view, hasRoom);
      const target = chooser.choose(topic, before, topic.replicas);
      if (target === undefined) stranded += 1;
      else moves.push({ topic: topic.name, partition: partition.partition, target });
    }
  }
  return { moves, stranded };
}
