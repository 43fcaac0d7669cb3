import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";

const MIB = 1024 * 1024;

/** Returns the MB/s at which `dd` appends to new files at the same time, past the page cache and with a sync after each MiB. Works on Linux only. */
export async function measureDiskRate({ files, bytes }: { readonly files: number; readonly bytes: number }): Promise<number> {
  const folder = await mkdtemp(join(tmpdir(), "quire-disk-"));
  const count = Math.ceil(bytes / files / MIB);
  const append = (file: number) =>
    promisify(execFile)("dd", ["if=/dev/zero", `of=${join(folder, String(file))}`, "bs=1M", `count=${count}`, "oflag=direct,dsync"]);
  try {
    const beganMs = performance.now();
    await Promise.all(Array.from({ length: files }, (_, file) => append(file)));
    return (files * count * MIB) / 1e3 / (performance.now() - beganMs);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
