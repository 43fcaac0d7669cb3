import { type Quire, QuireError } from "../../../src/client/index.ts";
import type { RandomStream } from "../../../src/testing/kernel/random-stream.ts";
import type { World } from "../kernel/world.ts";
import type { GroupObserver } from "./group-observer.ts";
import type { GroupPlan } from "./group-plan.ts";
import type { ClientLife, SimClient } from "./sim-client.ts";

export interface GroupOperatorOptions {
  readonly world: World;
  readonly group: GroupPlan;
  readonly pace: number;
  readonly random: RandomStream;
  readonly observer: GroupObserver;
  readonly members: readonly SimClient[];
  readonly areFaultsOver: () => boolean;
  /** Makes all members leave and stay away, or return. */
  readonly setAway: (isAway: boolean) => void;
}

const RETRY_MS = 200;

/**
 * Resets the offsets of a group or deletes it, now and then. Mostly it makes the members leave first and retries until
 * they have left. Otherwise it tries once, which brokers must refuse if there are members. It also pauses members.
 */
export async function operateGroup(life: ClientLife, options: GroupOperatorOptions): Promise<void> {
  const { group, pace, random, areFaultsOver, setAway } = options;
  while (life.isOn()) {
    await life.pause(random.between(0, 2 * group.operationMs));
    if (!life.isOn()) return;
    if (!areFaultsOver() && random.oneIn(2)) pauseMember(options);
    const isForced = random.oneIn(3);
    if (!isForced) setAway(true);
    const until = life.process.clock.monotonicMs() + random.between(0, 20_000) * pace;
    let isDone = false;
    while (life.isOn() && !isDone && !areFaultsOver()) {
      isDone = (await resetOrDelete(life.quire, options)) || isForced || life.process.clock.monotonicMs() > until;
      await life.pause(RETRY_MS * pace);
    }
    setAway(false);
  }
}

/** Pauses the machine of a member, perhaps for longer than its session timeout. */
function pauseMember({ world, pace, random, members }: GroupOperatorOptions): void {
  const process = random.pick(members)?.process;
  if (process === undefined || process.isPaused) return;
  process.pause();
  world.after(random.between(100, 15_000) * pace, "resume", () => process.resume());
}

/** Returns whether the operation succeeded. A successful reset must be committed. */
async function resetOrDelete(quire: Quire, { group, random, observer }: GroupOperatorOptions): Promise<boolean> {
  const groups = quire.groups();
  try {
    if (random.oneIn(3)) await groups.describe(group.name);
    if (random.oneIn(4)) {
      await groups.delete(group.name);
      return true;
    }
    const topics = observer.assignments.get(group.name)?.topics ?? [];
    if (topics.length === 0) return false;
    const to = random.pick(["earliest", "earliest", "latest"] as const) ?? "earliest";
    for (const { topic, partition, offset } of await groups.reset(group.name, { topics, to })) {
      const id = observer.replicaSetOf(`${topic}/${partition}`);
      if (offset === undefined || id === undefined || observer.offsetsOf(id).wasReset(group.name, offset)) continue;
      observer.report(`${topic}/${partition}`, {
        invariant: "an acknowledged reset is committed",
        expected: `group ${group.name} reset to ${offset}`,
        actual: "no replica has applied such a reset",
      });
    }
    return true;
  } catch (thrown) {
    if (!(thrown instanceof QuireError)) throw thrown;
    return thrown.reason === "GROUP_NOT_FOUND";
  }
}
