import { KIB } from "../../../src/base/limits.ts";
import type { TierStage } from "./tier-stage.ts";

export const LARGE = "x".repeat(128 * KIB);

/** Lets each request fail after a time. Returns a function that ends the outage. */
export function beginOutage({ store }: TierStage, latencyMs = 5): () => void {
  Object.assign(store, { latencyMs, faultOf: () => "down" });
  return () => void Object.assign(store, { latencyMs: 5, faultOf: () => undefined });
}
