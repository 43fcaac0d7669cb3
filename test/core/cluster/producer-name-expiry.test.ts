import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { silentLogger } from "../../../src/base/ports.ts";
import type { MetadataCommand } from "../../../src/core/cluster/metadata/metadata-sections.ts";
import { MetadataState } from "../../../src/core/cluster/metadata/metadata-state.ts";
import { ProducerNameExpiry } from "../../../src/core/cluster/producer-name-expiry.ts";
import { ProducerUses } from "../../../src/core/cluster/producer-uses.ts";
import type { ProducerInfo } from "../../../src/core/cluster/view.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { leadershipOf } from "../../support/fake-leadership.ts";
import { founding } from "./examples.ts";

const CHECK_MS = 1_000;
const EXPIRE_MS = 32 * CHECK_MS;
const LAG_MS = EXPIRE_MS / 8;

/** A controller with a real state of the cluster metadata. */
class Fixture {
  readonly clock = new FakeClock();
  readonly state: MetadataState;
  readonly uses = new ProducerUses(() => this.state.sections.producers);
  readonly replica = { role: "leader" as "leader" | "follower", serving: true, leadership: leadershipOf() };
  readonly commands: string[] = [];
  isReachable = true;
  isTimeKnown = true;

  constructor(featureLevel = NEWEST_FEATURE_LEVEL) {
    this.state = new MetadataState({ ...founding(1), featureLevel });
    const { clock, uses } = this;
    const admin = {
      recordProducerUse: async (producerIds: readonly number[]) =>
        void this.apply({ kind: "record-producer-use", producerIds }),
      forgetProducerNames: async (usedBeforeMs: number) =>
        void this.apply({ kind: "forget-producer-names", usedBeforeMs }),
    };
    new ProducerNameExpiry({
      ...{ uses, admin, clock, logger: silentLogger, expireMs: EXPIRE_MS },
      sections: () => this.state.sections,
      report: (ids) =>
        this.isReachable
          ? admin.recordProducerUse(ids)
          : Promise.reject(new QuireError("BROKER_UNREACHABLE", "no answer")),
      metadata: () => this.replica,
      time: {
        now: () => ({
          earliestMs: this.isTimeKnown ? clock.wallMs() : 0,
          latestMs: clock.wallMs(),
          isCertain: this.isTimeKnown,
        }),
      },
    });
  }

  get names(): string[] {
    return [...this.state.sections.producers.named.values()].map(({ name }) => name);
  }

  apply(command: MetadataCommand, timeMs = this.clock.wallMs()): unknown {
    this.commands.push(command.kind);
    return this.state.apply(command, timeMs).result;
  }

  init(name: string): ProducerInfo {
    return this.apply({ kind: "init-producer", name }) as ProducerInfo;
  }

  async pass(ms: number, beforeEachCheck = (): unknown => undefined): Promise<void> {
    for (let passedMs = 0; passedMs < ms; passedMs += CHECK_MS) {
      beforeEachCheck();
      this.clock.advance(CHECK_MS);
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

test("an unused name is forgotten, and its next instance gets a new id", async () => {
  const cluster = new Fixture();
  const { producerId } = cluster.init("idle");
  await cluster.pass(EXPIRE_MS + LAG_MS + CHECK_MS);
  assert.equal(cluster.uses.note(producerId), undefined);
  const next = cluster.init("idle");
  assert.deepEqual([next.producerId, next.epoch], [producerId + 1, 0]);
});

test("a name is kept while its id writes or it is initialized, with few commands", async () => {
  const cluster = new Fixture();
  const { producerId } = cluster.init("writes");
  await cluster.pass(3 * EXPIRE_MS, () => [
    cluster.uses.note(producerId),
    cluster.uses.note(cluster.init("restarts").producerId),
  ]);
  assert.deepEqual(cluster.names, ["writes", "restarts"]);
  assert.equal(cluster.init("restarts").producerId, producerId + 1);
  assert.equal(cluster.commands.filter((kind) => kind !== "init-producer").length, (3 * EXPIRE_MS) / LAG_MS);
});

test("a use that is too recent to be reported still keeps the name for the whole time", async () => {
  const cluster = new Fixture();
  const { producerId } = cluster.init("billing");
  await cluster.pass(LAG_MS - 2 * CHECK_MS);
  cluster.uses.note(producerId);
  await cluster.pass(EXPIRE_MS);
  assert.deepEqual([cluster.names, cluster.commands], [["billing"], ["init-producer"]]);
});

test("a failed report is repeated", async () => {
  const cluster = new Fixture();
  const { producerId } = cluster.init("billing");
  await cluster.pass(EXPIRE_MS);
  cluster.isReachable = false;
  cluster.uses.note(producerId);
  await cluster.pass(2 * CHECK_MS);
  cluster.isReachable = true;
  await cluster.pass(EXPIRE_MS);
  assert.deepEqual(cluster.names, ["billing"]);
});

test("only the controller forgets names, and a new one first waits for the reports of the other brokers", async () => {
  const cluster = new Fixture();
  cluster.init("idle");
  await cluster.pass(EXPIRE_MS);
  cluster.replica.role = "follower";
  await cluster.pass(EXPIRE_MS);
  Object.assign(cluster.replica, { role: "leader", leadership: leadershipOf() });
  await cluster.pass(10 * CHECK_MS);
  assert.deepEqual(cluster.names, ["idle"]);
  await cluster.pass(3 * CHECK_MS);
  assert.deepEqual(cluster.names, []);
});

test("while the time is unknown, no name is forgotten and no use is lost", async () => {
  const cluster = new Fixture();
  const { producerId } = cluster.init("billing");
  cluster.isTimeKnown = false;
  cluster.uses.note(producerId);
  await cluster.pass(2 * EXPIRE_MS);
  cluster.isTimeKnown = true;
  await cluster.pass(EXPIRE_MS);
  assert.deepEqual(cluster.names, ["billing"]);
});

test("the time of a name from below feature level 4 begins when the level is raised", async () => {
  const cluster = new Fixture(3);
  cluster.init("idle");
  cluster.init("writes");
  assert.ok(cluster.state.snapshot().includes('"producers":[3,[["idle",1,0],["writes",2,0]]]'));

  cluster.apply({ kind: "raise-feature-level", featureLevel: NEWEST_FEATURE_LEVEL, incarnations: ["disk-1"] });
  assert.deepEqual(cluster.apply({ kind: "forget-producer-names", usedBeforeMs: cluster.clock.wallMs() }), []);
  await cluster.pass(EXPIRE_MS);
  assert.deepEqual(cluster.names, ["idle", "writes"]);
  await cluster.pass(2 * LAG_MS);
  assert.deepEqual(cluster.names, []);
});

test("the command to forget names checks the recorded uses, which survive a snapshot and never go back", () => {
  const cluster = new Fixture();
  const nowMs = cluster.clock.wallMs();
  cluster.init("idle");
  const producerIds = [cluster.init("writes").producerId, 777];
  cluster.apply({ kind: "record-producer-use", producerIds }, nowMs + 10);
  cluster.apply({ kind: "record-producer-use", producerIds }, nowMs - 10);
  cluster.state.restore(cluster.state.snapshot());
  assert.deepEqual(cluster.apply({ kind: "forget-producer-names", usedBeforeMs: nowMs + 10 }), ["idle"]);
  assert.deepEqual(cluster.names, ["writes"]);
});
