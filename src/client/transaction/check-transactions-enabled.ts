import { TRANSACTIONS_LEVEL } from "../../base/feature-level.js";
import { transactionsNotEnabled } from "../../base/refusals.js";
import type { Metadata } from "../connection/metadata.js";

/** Refuses a transaction before the program has done its work. @throws QuireError FEATURE_LEVEL_UNSUPPORTED */
export function checkTransactionsEnabled({ cache }: Metadata): void {
  if (cache.featureLevel < TRANSACTIONS_LEVEL) throw transactionsNotEnabled(Math.max(1, cache.featureLevel));
}
