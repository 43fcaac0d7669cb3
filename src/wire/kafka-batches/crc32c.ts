import { createRequire } from "node:module";

let native: typeof import("@node-rs/crc32") | undefined;

/**
 * Computes the checksum of Kafka's batches. Loads the native module on first use, so that a broker without Kafka
 * clients runs without it.
 */
export function crc32c(bytes: Uint8Array): number {
  native ??= createRequire(import.meta.url)("@node-rs/crc32") as NonNullable<typeof native>;
  return native.crc32c(bytes);
}
