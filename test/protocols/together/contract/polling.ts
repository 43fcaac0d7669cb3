import type { Client, Subscription } from "./driver.ts";

/** Returns the values of one batch, or none if `waits` is false or the wait has ended. */
type Poll = (offset: number, options: { readonly waits: boolean }) => Promise<string[]>;

/** The subscriptions of a protocol in which the client asks for each batch. */
export function subscriptionsByPolling(poll: Poll): Pick<Client, "subscribe" | "subscribeGreedily"> {
  async function valueAt(offset: number): Promise<string> {
    for (;;) {
      const [value] = await poll(offset, { waits: true });
      if (value !== undefined) return value;
    }
  }
  return {
    async subscribe(): Promise<Subscription> {
      await poll(0, { waits: false });
      let offset = 0;
      return { next: () => valueAt(offset++) };
    },
    async subscribeGreedily(records): Promise<Subscription> {
      await poll(0, { waits: false });
      const asked = Array.from({ length: records }, () => valueAt(0));
      // A broker may serve these requests in any order, so `next` reports a failure only after all values.
      const sorted = Promise.allSettled(asked).then((ended) =>
        ["fulfilled", "rejected"].flatMap((status) => asked.filter((_, at) => ended[at]?.status === status)),
      );
      return { next: async () => (await sorted).shift() ?? valueAt(0) };
    },
  };
}
