/** A record of the ledger: the key, and its number among the records of this key, from 0. */
export type LedgerEntry = readonly [key: number, number: number];

export interface KeyOrder {
  /** Records that came before an earlier record of their key. */
  readonly overtaking: number;
  readonly doubled: number;
  readonly lost: number;
}

/** @param sent the number of records of each key */
export function checkKeyOrder(sent: readonly number[], received: readonly LedgerEntry[]): KeyOrder {
  const keys = sent.map(() => ({ seen: new Set<number>(), firstMissing: 0 }));
  let [overtaking, doubled] = [0, 0];
  for (const [key, number] of received) {
    const state = keys[key];
    if (state === undefined || state.seen.has(number) || number >= (sent[key] ?? 0)) doubled += 1;
    else {
      if (number > state.firstMissing) overtaking += 1;
      state.seen.add(number);
      while (state.seen.has(state.firstMissing)) state.firstMissing += 1;
    }
  }
  const lost = keys.reduce((sum, { seen }, key) => sum + (sent[key] ?? 0) - seen.size, 0);
  return { overtaking, doubled, lost };
}
