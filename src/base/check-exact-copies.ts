import { QuireError } from "./errors.js";
import { EXACT_COPIES_LEVEL } from "./feature-level.js";

/** @param things a plural @throws QuireError FEATURE_LEVEL_UNSUPPORTED */
export function checkExactCopies({ featureLevel }: { readonly featureLevel: number }, things: string): void {
  if (featureLevel >= EXACT_COPIES_LEVEL) return;
  const message =
    `${things} need feature level ${EXACT_COPIES_LEVEL}, and the cluster has level ${featureLevel}; ` +
    "upgrade all brokers, then run: quire cluster upgrade";
  throw new QuireError("FEATURE_LEVEL_UNSUPPORTED", message, { details: { featureLevel: EXACT_COPIES_LEVEL } });
}
