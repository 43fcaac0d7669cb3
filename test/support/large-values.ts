import { createCipheriv } from "node:crypto";
import { crc32 } from "../../src/base/algorithms/crc32.ts";
import { limits, MIB } from "../../src/base/limits.ts";

export const LARGE_TOPIC = { settings: { recordBytesMax: limits.largeRecordBytes } } as const;

/** Above every limit that applies to usual records, of which the highest is 9 MiB for a message between brokers. */
export const LARGE_BYTES = 9 * MIB + 1;

/** Returns bytes that cannot be compressed, and are the same for the same seed. */
export const largeValue = (seed: number, bytes = LARGE_BYTES): Buffer =>
  createCipheriv("aes-128-ctr", Buffer.alloc(16, seed), Buffer.alloc(16)).update(Buffer.alloc(bytes));

/** Identifies a value in an assertion, whose message would otherwise print megabytes. */
export const digest = (value: Uint8Array | null | undefined): string =>
  value == null ? "none" : `${value.length} bytes, ${crc32(value)}`;
