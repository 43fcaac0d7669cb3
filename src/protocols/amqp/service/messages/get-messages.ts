/** An operator's `basic.get` of several messages. */

import type { QuireError } from "../../../../base/errors.js";
import type { SessionCall } from "../../../../server/security/session-call.js";
import type { AmqpQueue, Delivery, Disposition, Getter } from "../amqp-queue.js";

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
  return withGetter(queue, call, async (getter, held) => {
    const messages: Shown[] = [];
    for (let total = 0; messages.length < count && total < bytesMax && call.remainingMs() >= reserveMs; ) {
      const got = await getter.get();
      if (got === undefined) break;
      held.add(got.delivery);
      const { shown, bytes } = show(got.delivery, got.remaining);
      messages.push(shown);
      total += bytes;
    }
    call.signal.throwIfAborted();
    const deliveries = [...held];
    held.clear();
    if (deliveries.length > 0) await getter.settle(deliveries, disposition);
    return messages;
  });
}

/**
 * Runs `use` with a getter, and closes it. The deliveries that `use` leaves in `held` return to the queue as if they
 * had never left it.
 *
 * @throws QuireError also if the queue has taken deliveries back, so that their results do not count
 */
export async function withGetter<Result>(
  queue: AmqpQueue,
  call: SessionCall,
  use: (getter: Getter, held: Set<Delivery>) => Promise<Result>,
): Promise<Result> {
  let lost: QuireError | undefined;
  const getter = queue.getter({ lost: (error) => (lost = error) }, call);
  const held = new Set<Delivery>();
  let result: Result;
  try {
    result = await use(getter, held);
  } finally {
    // The end of the call has requeued them already.
    if (held.size > 0 && !call.signal.aborted) await getter.settle([...held], "release");
    await getter.close();
  }
  if (lost !== undefined) throw lost;
  return result;
}
