import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, replicaId, replicaSetId } from "../../../src/base/ids.ts";
import { KIB, timing } from "../../../src/base/limits.ts";
import { noOpMetrics, silentLogger } from "../../../src/base/ports.ts";
import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import { LocalReplicaManager } from "../../../src/core/replica/replica-manager.ts";
import type { Log } from "../../../src/core/storage/log.ts";
import { installedModules } from "../../../src/installed/state.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { MemoryStore } from "../../support/memory-store.ts";
import { wallTime } from "../../support/wall-time.ts";
import { MemoryLog } from "../storage/memory-log.ts";

test("a leader serves only after it has applied an entry of its own term, because before that its high watermark may be too low", async () => {
  const clock = new FakeClock();
  const { promise: mayRead, resolve: letRead } = Promise.withResolvers<void>();
  const self = nodeId(1);
  const reported: boolean[] = [];
  const manager: LocalReplicaManager = new LocalReplicaManager({
    self,
    store: new MemoryStore(),
    logs: {
      // As after a restart: no entry is cached, and the disk is slow.
      open: async (_record, settings, callbacks) => {
        const log: Log = new MemoryLog({ clock, time: wallTime(clock), settings, callbacks });
        const held = log.readCached.bind(log);
        log.readCached = () => undefined;
        log.read = async (from, through, bytesMax) => {
          await mayRead;
          return held(from, through, bytesMax) ?? [];
        };
        return log;
      },
      setAside: async () => "",
      delete: async () => undefined,
    },
    peers: { send: () => true, queuedBytes: () => 0, takesRecords: () => true },
    clock,
    lane: new Scheduler(clock).replication,
    random: { below: () => 0, uuid: () => "" },
    logger: silentLogger,
    metrics: noOpMetrics,
    tickMs: timing.tickMs,
    takesRecords: () => true,
    time: wallTime(clock),
    core: { ...timing, inflightMessagesMax: 16, inflightBytesMax: 64 * KIB },
    machineFor: () => ({ machine: new PartitionState(installedModules), cutPolicy: "records" }),
    leadershipChanged: (replica) => reported.push(replica.serving),
  });
  const initial = { voters: [{ replicaId: replicaId(1), nodeId: self }], learners: [], w: 1, r: 1 };
  const logSettings = { segmentBytes: 4 * KIB, segmentAgeMs: 0, flush: "batch", flushIntervalMs: 1_000 } as const;
  const replica = await manager.start({ replicaSetId: replicaSetId(1), replicaId: replicaId(1), initial, logSettings });
  for (let ms = 0; ms < 5_000 && replica.commitIndex === 0; ms += timing.tickMs) {
    clock.advance(timing.tickMs);
    await settle();
  }
  assert.equal(replica.role, "leader");
  assert.ok(replica.commitIndex > replica.appliedIndex);
  assert.equal(replica.serving, false);
  letRead();
  await settle();
  assert.equal(replica.appliedIndex, replica.commitIndex);
  assert.equal(replica.serving, true);
  assert.equal(reported.at(-1), true);
});
