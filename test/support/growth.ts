/** Grows topics in a cluster that runs in this process, and holds a growth at one of its steps. */
import { QuireError } from "../../src/base/errors.ts";
import type { Topic, TopicDescription } from "../../src/client/index.ts";
import { LocalDataPlane } from "../../src/core/broker/data-plane.ts";

type Growable = Pick<Topic<unknown>, "name" | "update">;

export const grow = (topic: Growable, partitions: number): Promise<TopicDescription> =>
  topic.update({ partitions, keepOrder: true });

export interface Hold {
  readonly partitions: number;
  /**
   * `unfenced`: the children exist, and the parent accepts all keys. `unrecorded`: the parent has applied its fence,
   * and the metadata lacks the offset.
   */
  readonly at: "unfenced" | "unrecorded";
  /** The parents that are held; the others complete in their own time. Default: all. */
  readonly parents?: readonly number[];
}

export interface HeldGrowth extends Disposable {
  /** Lets the growth continue, and resolves when it is complete. */
  release(): Promise<TopicDescription>;
}

/** Begins a growth, and resolves when the parents have reached the step. Use `using`, or call `release`. */
export async function holdGrowth(topic: Growable, { partitions, at, parents }: Hold): Promise<HeldGrowth> {
  const { prototype } = LocalDataPlane;
  const { fence } = prototype;
  const { promise: reached, resolve: onReached } = Promise.withResolvers<void>();
  const held = new Set<number>();
  prototype.fence = async function (request) {
    if (
      request.topic !== topic.name ||
      request.partitions !== partitions ||
      parents?.includes(request.partition) === false
    )
      return await fence.call(this, request);
    if (request.mayWrite) {
      if (at === "unrecorded") await fence.call(this, request);
      held.add(request.partition);
      const from = this.partitions.serving(request).topic.growths?.find(({ to }) => to === partitions)?.from;
      if (held.size === (parents?.length ?? from)) onReached();
    }
    throw new QuireError("NOT_READY", "the test holds this growth");
  };
  const end = (): void => {
    prototype.fence = fence;
  };
  const waiting = new AbortController();
  try {
    await Promise.race([reached, topic.update({ partitions, keepOrder: true, signal: waiting.signal })]);
  } catch (thrown) {
    end();
    throw thrown;
  }
  waiting.abort();
  const release = (): Promise<TopicDescription> => {
    end();
    return grow(topic, partitions);
  };
  return { release, [Symbol.dispose]: end };
}
