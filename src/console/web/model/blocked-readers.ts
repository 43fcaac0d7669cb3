import type { Problem } from "../../../client/index.ts";

/** Whether the problem is an open transaction that holds up the readers of one of these topics. */
export const blocksReadersOf = (
  { kind, topic }: Problem,
  topics: readonly { readonly topic: string }[] = [],
): boolean => kind === "TRANSACTION_BLOCKS_READERS" && topics.some((each) => each.topic === topic);
