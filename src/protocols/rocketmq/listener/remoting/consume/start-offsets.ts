/** Where a group begins in a queue in which it has no offset. */
import { QuireError } from "../../../../../base/errors.ts";
import type { Offset } from "../../../../../base/ids.ts";
import type { OffsetCommit } from "../../../../../core/broker/group-offsets/group-offsets-port.ts";
import { committedOffsets } from "../../../../../server/routing/group-offsets.ts";
import type { GroupOffset } from "../../../../../server/routing/request-types.ts";
import type { RocketmqRouting } from "../../../service/rocketmq-routing.ts";
import { brokerCall, openGroup } from "./ask-coordinator.ts";

/** RocketMQ keeps messages for three days by default. */
const YOUNG_MS = 3 * 24 * 3_600_000;
const YOUNG_MESSAGES = 1_000_000;

/**
 * RocketMQ begins at offset 0 while a queue's first message is in the page cache, also with CONSUME_FROM_LAST_OFFSET.
 * Programs rely on that, because their producer may start first. `found` is the position of a group without an offset.
 */
export const isYoung = (found: GroupOffset): boolean =>
  found.logStartOffset === 0 && found.readableOffset <= YOUNG_MESSAGES && found.lagMs <= YOUNG_MS;

/**
 * Stores the start of push consumers with CONSUME_FROM_LAST_OFFSET in all queues of a topic, and then adds the topic to
 * the group. A queue without an offset is therefore a later one, and is read from its beginning. Without this, each
 * consumer that takes a queue before the first commit would skip to its end again.
 */
export class StartOffsets {
  readonly #routing: RocketmqRouting;
  readonly #underWay = new Map<string, Promise<void>>();

  constructor(routing: RocketmqRouting) {
    this.#routing = routing;
  }

  /** May be repeated, also on other brokers, because it replaces no offset. */
  store(group: string, topic: string): Promise<void> {
    const key = `${group} ${topic}`;
    return this.#underWay.getOrInsertComputed(key, () =>
      this.#store(group, topic).finally(() => this.#underWay.delete(key)),
    );
  }

  async #store(group: string, topic: string): Promise<void> {
    const routing = this.#routing;
    const call = brokerCall(routing);
    await openGroup(routing, group, []);
    const assignments = routing.view.topic(topic)?.assignments ?? [];
    const queries = assignments.map(({ partition }) => ({ topic, partition, group, owner: undefined }));
    const positions = await committedOffsets(routing, queries, call);
    const info = routing.groups.group(group);
    const commits = assignments.flatMap(({ partition, replicaSetId }, at): OffsetCommit[] => {
      const found = positions[at] as GroupOffset | QuireError;
      if (found instanceof QuireError) throw found;
      if (found.offset !== undefined) return [];
      const offset: Offset = isYoung(found) ? found.logStartOffset : found.readableOffset;
      // A newer generation than that of the owner would fence it.
      const owner = info?.owners.get(replicaSetId) ?? { memberId: "", generation: info?.generation ?? 0 };
      return [{ topic, partition, group, offset, ...owner, ifNone: true, direction: "any" }];
    });
    const refusal = (await routing.groupCalls.commit.each(commits, call)).find((each) => each instanceof QuireError);
    if (refusal !== undefined) throw refusal;
    await openGroup(routing, group, [topic]);
  }
}
