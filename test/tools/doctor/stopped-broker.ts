/** The data folder of a cluster of one broker, which runs in this process. Each test gets a copy of it. */
import fs from "node:fs";
import os from "node:os";
import { join } from "node:path";
import { connect, type Quire } from "../../../src/client/index.ts";
import { startBroker } from "../../../src/node/broker.ts";
import { resolve } from "../../../src/node/settings.ts";
import type { Config } from "../../../src/server/config/settings.ts";
import { freePorts } from "../../../src/tools/local-cluster/free-ports.ts";
import { WAIT_MS_MAX } from "../../support/until.ts";

export const parent = fs.realpathSync(fs.mkdtempSync(join(os.tmpdir(), "quire-test-")));
process.once("exit", () => fs.rmSync(parent, { recursive: true, force: true }));
const [port, peerPort] = await freePorts(2);

export function configOf(folder: string, flags: Readonly<Record<string, unknown>> = {}): Config {
  const addresses = { listen: `127.0.0.1:${port}`, "peer-listen": `127.0.0.1:${peerPort}`, "http-listen": "off" };
  // Every log has files, so that tests can damage them.
  const disk = { "data-folder": folder, "disk-reserve-bytes": 0, "disk-small-log-bytes-max": 0 };
  return resolve({ flags: { ...disk, ...addresses, ...flags } }).config;
}

export async function withBroker<T>(
  folder: string,
  use: (quire: Quire) => Promise<T>,
  flags: Readonly<Record<string, unknown>> = {},
): Promise<T> {
  // A sole broker that was off for two minutes distrusts its clock, and new records then age that much later. The
  // original folder gets that old, because all test files of a process share it.
  fs.rmSync(join(folder, "time"), { force: true });
  const broker = await startBroker(configOf(folder, flags));
  try {
    const quire = await connect({ brokers: [broker.address], connectTimeoutMs: WAIT_MS_MAX });
    return await use(quire).finally(() => quire.close());
  } finally {
    await broker.stop();
  }
}

export const segmentOf = (folder: string, log: string): string => join(folder, "logs", log, "00000000000000000001.log");
/** The folders of the logs of the metadata, of the topic `orders`, and of the topic `late`. */
export const LOGS = { metadata: "0-1", orders: "1-2", late: "2-3" } as const;

const original = join(parent, "original");
await withBroker(original, async (quire) => {
  await quire.topic("orders").create({ partitions: 1 });
});
/** The size of the metadata's log before any producer, group or the topic `late` existed. */
export const earlyMetadataBytes = fs.statSync(segmentOf(original, LOGS.metadata)).size;
await withBroker(original, async (quire) => {
  await quire.topic("late").create({ partitions: 1 });
  for (const value of ["first", "second", "third"])
    await Promise.all(["orders", "late"].map((topic) => quire.topic(topic).send(value)));
  for await (const { value } of quire.topic("orders").consumeEach("billing", { from: "earliest" }))
    if (value === "third") break;
});

let copies = 0;

export function copyOfFolder(from = original): string {
  copies += 1;
  const folder = join(parent, `copy-${copies}`);
  fs.cpSync(from, folder, { recursive: true });
  return folder;
}

/** Changes one byte of the first place at which a file has this text. */
export function damage(path: string, text: string): void {
  const bytes = fs.readFileSync(path);
  bytes.write("#", bytes.indexOf(text));
  fs.writeFileSync(path, bytes);
}
