/** The jobs of `off-loop.ts`, each on one batch. As the program of a worker thread, this file does the jobs that it receives. */
import { createCipheriv } from "node:crypto";
import { fdatasyncSync, writeSync } from "node:fs";
import { parentPort } from "node:worker_threads";
import zlib from "node:zlib";
import { crc32 } from "@node-rs/crc32";

export const TLS_RECORD_BYTES = 16 * 1024;
export const KEY = Buffer.alloc(32, 1);
export const NONCE = Buffer.alloc(12, 2);
const RECORD_BYTES = 100;
const KEY_BYTES = 16;
const latestOffsets = new Uint32Array(1 << 20);

function encrypt(batch: Buffer): void {
  for (let at = 0; at < batch.length; at += TLS_RECORD_BYTES) {
    const cipher = createCipheriv("aes-256-gcm", KEY, NONCE);
    cipher.update(batch.subarray(at, at + TLS_RECORD_BYTES));
    cipher.final();
  }
}

/** Hashes the key of each record (FNV-1a), and notes its offset in a table, like the first pass of a compaction. */
function scanKeys(batch: Buffer): void {
  for (let record = 0; record + RECORD_BYTES <= batch.length; record += RECORD_BYTES) {
    let hash = 0x811c9dc5;
    for (let at = record; at < record + KEY_BYTES; at++) hash = Math.imul(hash ^ (batch[at] ?? 0), 0x01000193);
    latestOffsets[hash >>> 12] = record;
  }
}

function writeAndSync(batch: Buffer, file: number): void {
  writeSync(file, batch);
  fdatasyncSync(file);
}

export const JOBS = {
  "CRC-32, zlib": (batch: Buffer) => zlib.crc32(batch),
  "CRC-32, @node-rs/crc32": (batch: Buffer) => crc32(batch),
  "AES-GCM": encrypt,
  "scan of keys": scanKeys,
  "write and fdatasync": writeAndSync,
} satisfies Record<string, (batch: Buffer, file: number) => unknown>;

export interface JobRequest {
  readonly job: keyof typeof JOBS;
  readonly batch: Uint8Array;
  readonly file: number;
}

parentPort?.on("message", ({ job, batch, file }: JobRequest) => {
  JOBS[job](Buffer.from(batch.buffer, batch.byteOffset, batch.length), file);
  parentPort?.postMessage(null);
});
