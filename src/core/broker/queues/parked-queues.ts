import type { ReplicaSetId } from "../../../base/ids.ts";
import type { QueueGroupInfo } from "../../cluster/queue-info.ts";
import { standsIn } from "../../cluster/shown-leader.ts";
import type { ParkedRows } from "../../replica/replica-ports.ts";
import type { LocalQueue } from "./local-queue.ts";
import type { QueuePolicy } from "./queue-policy.ts";
import type { QueueOptions } from "./queue-services.ts";

type Options = Pick<QueueOptions, "view" | "queues"> & { readonly parked?: ParkedRows };

interface Owner {
  policyOf(info: QueueGroupInfo): QueuePolicy | undefined;
  groupOf(info: QueueGroupInfo): LocalQueue;
}

/** Keeps `LocalQueue.parked` up to date, and opens those partitions when their group is used. */
export class ParkedQueues {
  readonly #options: Options;
  readonly #owner: Owner;
  readonly #queues: Map<number, LocalQueue>;
  /** The partitions that some `LocalQueue.parked` has. */
  readonly #noted = new Set<ReplicaSetId>();
  /** The groups that exist only for their rows. A broker stands in for all partitions of another while it is away. */
  readonly #unused = new WeakSet<LocalQueue>();

  constructor(options: Options, owner: Owner, queues: Map<number, LocalQueue>) {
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
      if (row === undefined) this.#removeRow(info.id, found.partition.partition);
      else if (this.#owner.policyOf(info) !== undefined) {
        const known = this.#queues.get(info.id);
        const isUnused = known === undefined || this.#unused.has(known);
        const queue = this.#owner.groupOf(info);
        if (isUnused) this.#unused.add(queue);
        queue.parked.set(found.partition.partition, row);
        if (queue.isInUse) view.seekLeader(id);
      }
    }
  }

  seek(queue: LocalQueue): LocalQueue {
    if (queue.parked.size > 0) for (const row of queue.parked.values()) this.#options.view.seekLeader(row.replicaSetId);
    return queue;
  }

  /** Call it for each group that is handed out, because its user may keep it. */
  noteUse(queue: LocalQueue): void {
    this.#unused.delete(queue);
  }

  #removeRow(group: number, partition: number): void {
    const queue = this.#queues.get(group);
    if (queue?.parked.delete(partition) && queue.parked.size === 0 && this.#unused.has(queue))
      this.#queues.delete(group);
  }
}
