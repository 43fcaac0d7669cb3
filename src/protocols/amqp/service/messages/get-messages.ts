/** An operator's `basic.get` of several messages. */

import type { QuireError } from "../../../../base/errors.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { AmqpQueue, Delivery, Disposition, Got } from "../amqp-queue.ts";

interface Wanted<Shown> {
  readonly count: number;
  readonly disposition: Disposition;
  /** No further message is taken once the sizes from `show` add up to this. */
  readonly bytesMax: number;
  show(delivery: Delivery, remaining: number): { readonly shown: Shown; readonly bytes: number };
}

/** Holds all messages until the last one is taken, because a requeued message would come again at once. */
export function getMessages<Shown>(
  queue: AmqpQueue,
  call: SessionCall,
  { count, disposition, bytesMax, show }: Wanted<Shown>,
): Promise<Shown[]> {
  // Half of the time is left for the results.
  const reserveMs = call.remainingMs() / 2;
  return withGetter(queue, call, async ({ next, settle }) => {
    const messages: Shown[] = [];
    const deliveries: Delivery[] = [];
    for (let total = 0; messages.length < count && total < bytesMax && call.remainingMs() >= reserveMs;) {
      const got = await next(count - messages.length);
      if (got === undefined) break;
      const { shown, bytes } = show(got.delivery, got.remaining);
      messages.push(shown);
      deliveries.push(got.delivery);
      total += bytes;
    }
    call.signal.throwIfAborted();
    await settle(deliveries, disposition);
    return messages;
  });
}

export interface Taker {
  /** Returns the next ready message. It may take up to `wanted` at once, and keeps the others for the next calls. */
  next(wanted: number): Promise<Got | undefined>;
  settle(deliveries: readonly Delivery[], disposition: Disposition): Promise<void>;
}

/**
 * Runs `use` with a getter, and closes it. The deliveries that `use` does not settle are released instead of requeued,
 * so looking at a quorum queue does not use up its delivery limit.
 *
 * @throws QuireError also if the queue has taken deliveries back, so that their results do not count
 */
export async function withGetter<Result>(
  queue: AmqpQueue,
  call: SessionCall,
  use: (taker: Taker) => Promise<Result>,
): Promise<Result> {
  let lost: QuireError | undefined;
  const getter = queue.getter({ lost: (error) => (lost = error) }, call);
  const held = new Set<Delivery>();
  let ahead: Got[] = [];
  let result: Result;
  try {
    result = await use({
      async next(wanted) {
        if (ahead.length > 0) return ahead.pop();
        const several = (await getter.getSeveral?.(wanted)) ?? [(await getter.get()) ?? []].flat();
        for (const { delivery } of several) held.add(delivery);
        ahead = several.toReversed();
        return ahead.pop();
      },
      async settle(deliveries, disposition) {
        for (const delivery of deliveries) held.delete(delivery);
        if (deliveries.length > 0) await getter.settle(deliveries, disposition);
      },
    });
  } finally {
    // The end of the call has requeued them already.
    if (held.size > 0 && !call.signal.aborted) await getter.settle([...held], "release");
    await getter.close();
  }
  if (lost !== undefined) throw lost;
  return result;
}
