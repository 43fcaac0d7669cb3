import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { MIB } from "../../src/base/limits.ts";
import { autoProcesses } from "../../src/node/auto-processes.ts";
import { resolve } from "../../src/node/settings.ts";

export const sizeOf = (cores: number) => ({ cores, memoryBytes: 65_536 * MIB });

export function newFolder(context: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), "quire-auto-"));
  context.after(() => rmSync(folder, { recursive: true }));
  return join(folder, "data");
}

/** Returns the settings of a file with `processes: auto`, on a machine with this many cores. */
export const configOn = (cores: number, content: object) =>
  resolve({
    environment: { QUIRE_PROCESSES: "auto" },
    file: { name: "quire.yaml", content },
    autoProcesses: (config) => autoProcesses(config, sizeOf(cores)),
  }).config;
