import zlib from "node:zlib";

/** This package uses the processor's carry-less multiplication, and is eight times as fast as Node's zlib on x64. */
const FAST_PACKAGE = "@node-rs/crc32";
/** Below this size, the call of the package costs more than it saves. */
const FAST_BYTES_MIN = 512;
/**
 * zlib needs about as long for this many bytes as the package needs to load. Programs that move little data therefore
 * never load it.
 */
const LOAD_AFTER_BYTES = 8 * 1024 * 1024;

type Crc32 = (bytes: Uint8Array, before: number) => number;

let fast: Crc32 | undefined;
let loading: Promise<boolean> | undefined;
let slowBytes = 0;

/**
 * Computes a CRC-32 with the polynomial that zlib and gzip use.
 *
 * @param before the checksum of the preceding bytes
 */
export function crc32(data: Uint8Array | string, before = 0): number {
  if (typeof data === "string" || data.length < FAST_BYTES_MIN) return zlib.crc32(data, before);
  if (fast !== undefined) return fast(data, before);
  slowBytes += data.length;
  if (slowBytes >= LOAD_AFTER_BYTES) void loadFastCrc32();
  return zlib.crc32(data, before);
}

/**
 * Loads the fast implementation. Resolves with false if the package is missing or has no build for this platform;
 * `crc32` then continues with zlib. The name is not a literal in `import`, because bundlers would try to include the
 * binary files and fail.
 */
export function loadFastCrc32(): Promise<boolean> {
  loading ??= import(/* webpackIgnore: true */ /* @vite-ignore */ FAST_PACKAGE).then(
    (loaded: { readonly crc32?: Crc32 }) => {
      fast = loaded.crc32;
      return fast !== undefined;
    },
    () => false,
  );
  return loading;
}
