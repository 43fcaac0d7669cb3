import type { ReplicaSetId } from "../../../base/ids.js";
import type { QueueGroupInfo } from "../../cluster/queue-info.js";
import { standsIn } from "../../cluster/shown-leader.js";
import type { ParkedRows } from "../../replica/replica-ports.js";
import type { LocalQueue } from "./local-queue.js";
import type { QueuePolicy } from "./queue-policy.js";
import type { QueueOptions } from "./queue-services.js";

type Options = Pick<QueueOptions, "view" | "queues"> & { readonly parked?: ParkedRows };

interface Owner {
  policyOf(info: QueueGroupInfo): QueuePolicy | undefined;
  groupOf(info: QueueGroupInfo): LocalQueue;
}

/** Keeps `LocalQueue.parked` up to date, and opens those partitions when their group is used. */
export class ParkedQueues {
  readonly #options: Options;
  readonly #owner: Owner;
  readonly #queues: ReadonlyMap<number, LocalQueue>;
  /** The partitions that some `LocalQueue.parked` has. */
  readonly #noted = new Set<ReplicaSetId>();

  constructor(options: Options, owner: Owner, queues: ReadonlyMap<number, LocalQueue>) {
    this.#options = options;
    this.#owner = owner;
    this.#queues = queues;
  }

  /** Call it when the leader or stand-in of a partition may have changed. */
  follow(id: ReplicaSetId): void {
    const { view, queues, parked } = this.#options;
    const row = standsIn(view, id) ? parked?.get(id) : undefined;
    if (row?.parking.summary === undefined && !this.#noted.delete(id)) return;
    const found = view.partitionOf(id);
    if (found === undefined) return;
    if (row !== undefined) this.#noted.add(id);
    for (const info of queues().groupsOf(found.topic.name)) {
      if (row === undefined) this.#queues.get(info.id)?.parked.delete(found.partition.partition);
      else if (this.#owner.policyOf(info) !== undefined) {
        const queue = this.#owner.groupOf(info);
        queue.parked.set(found.partition.partition, row);
        if (queue.isInUse) view.seekLeader(id);
      }
    }
  }

  seek(queue: LocalQueue): LocalQueue {
    if (queue.parked.size > 0) for (const row of queue.parked.values()) this.#options.view.seekLeader(row.replicaSetId);
    return queue;
  }
}
