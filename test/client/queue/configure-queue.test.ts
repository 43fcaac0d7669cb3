import assert from "node:assert/strict";
import { test } from "node:test";
import type { Metadata } from "../../../src/client/connection/metadata.ts";
import { configureQueue } from "../../../src/client/queue/configure-queue.ts";
import { clusterService, queueService } from "../../../src/wire/services.ts";

test("a filter is sent only to a cluster whose brokers all know it, even if the client has not heard of the upgrade yet", async () => {
  const paths: string[] = [];
  const configureAt = (featureLevel: number) => {
    const call = async ({ path }: { path: string }) => ({
      metadata: { featureLevel },
      queue: { id: paths.push(path) },
    });
    const metadata = { calls: { call }, cache: { featureLevel: 8 } } as unknown as Metadata;
    return configureQueue(metadata, { topic: "orders", group: "eu", settings: { filter: { key: "eu.#" } } }, {});
  };
  await assert.rejects(configureAt(8), { reason: "FEATURE_LEVEL_UNSUPPORTED" });
  await configureAt(9);
  assert.deepEqual(paths, [
    clusterService.GetMetadata.path,
    clusterService.GetMetadata.path,
    queueService.ConfigureQueue.path,
  ]);
});
