import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";
import { connect, text } from "../../src/client/index.ts";
import { startBroker } from "../../src/node/broker.ts";
import { resolve } from "../../src/node/settings.ts";
import { MemoryMetrics } from "./memory-metrics.ts";
import { Stubs } from "./stubs.ts";

/**
 * Starts the only broker of a cluster in this process, with a topic `orders` of one partition, for tests that leave
 * transactions open.
 */
export async function startTransactionBroker(
  t: TestContext,
  moreFlags: Readonly<Record<string, string | number>> = {},
) {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quire-test-"));
  const flags = {
    "data-folder": folder,
    "disk-reserve-bytes": 0,
    listen: "127.0.0.1:0",
    "peer-listen": "127.0.0.1:0",
    ...moreFlags,
  };
  const metrics = new MemoryMetrics();
  const broker = await startBroker(resolve({ flags }).config, { metrics });
  const stubs = new Stubs(broker.address);
  const quire = await connect({ brokers: [broker.address] });
  t.after(async () => {
    stubs.close();
    await quire.close();
    await broker.stop();
    fs.rmSync(folder, { recursive: true, force: true });
  });
  await stubs.ask("AdminService.CreateTopic", { topic: { name: "orders", partitions: 1 } });

  /** Writes records to `orders` in a transaction that stays open, and returns its id. */
  const open = async (values: readonly string[], description = ""): Promise<string> => {
    const { producerId } = await stubs.ask("TransactionService.RegisterProducer", { timeoutMs: 600_000, description });
    const records = values.map((value) => ({ value: Buffer.from(value) }));
    await stubs.ask("ProduceService.Append", {
      topic: "orders",
      partition: 0,
      records,
      transactional: true,
      producerId,
    });
    return `${producerId}-0`;
  };
  return { address: broker.address, metrics, quire, orders: quire.topic<string>("orders", { serializer: text }), open };
}
