import assert from "node:assert/strict";
import { test } from "node:test";
import type { JoinAnswer, SyncAnswer } from "../../../../../src/protocols/kafka/state/groups/classic/classic-port.ts";
import * as fc from "../../../../support/fast-check.ts";
import { type Asked, GroupDriver, protocols, REBALANCE_MS, refusalOf, SESSION_MS } from "./group-driver.ts";

/** A client that follows the protocol. Each call to `act` is its next request. */
class Client {
  memberId = "";
  generation = -1;
  assignment: string | undefined;
  #members: readonly string[] = [];
  #mustJoin = true;
  #asked:
    | { readonly kind: "join"; readonly is: Asked<JoinAnswer> }
    | { readonly kind: "sync"; readonly is: Asked<SyncAnswer> }
    | undefined;
  readonly #slot: number;
  readonly #world: World;

  constructor(slot: number, world: World) {
    this.#slot = slot;
    this.#world = world;
  }

  get instanceId(): string | null {
    return this.#slot < 2 ? `instance ${this.#slot}` : null;
  }

  /** Takes the answer that has arrived. Returns false while the client waits. */
  receive(): boolean {
    const asked = this.#asked;
    if (asked === undefined) return true;
    const { answer } = asked.is;
    if (answer === undefined) return false;
    this.#asked = undefined;
    if ("refusal" in answer) this.#refused(answer.refusal, "memberId" in answer ? answer.memberId : undefined);
    else if ("assignment" in answer) this.#world.assigned(this, answer.assignment);
    else {
      ({ memberId: this.memberId, generation: this.generation } = answer);
      this.#members = answer.skipAssignment
        ? []
        : answer.members.map(({ memberId, instanceId }) => `${memberId}=${instanceId ?? memberId}`);
      this.#mustJoin = false;
    }
    return true;
  }

  act(): void {
    const { driver } = this.#world;
    if (!this.receive()) return;
    const { memberId, instanceId, generation } = this;
    if (this.#mustJoin) {
      this.assignment = undefined;
      const offered = this.#slot % 2 === 0 ? protocols("range", "sticky") : protocols("sticky", "range");
      this.#asked = {
        kind: "join",
        is: driver.enter(`m${this.#world.ids++}`, {
          memberId,
          instanceId,
          protocols: offered,
          takesIdFirst: this.#slot !== 3,
        }),
      };
    } else if (this.assignment === undefined) {
      const shares = this.#members.map((each) => each.split("=")).map(([id, name]) => [id, `${generation} ${name}`]);
      this.#asked = { kind: "sync", is: driver.sync(memberId, Object.fromEntries(shares), generation) };
    } else this.#refused(driver.heartbeat(memberId, { generation, instanceId }));
    this.receive();
  }

  /** Gives up the waiting request, as after a broken connection. */
  reconnect(): void {
    if (this.#asked !== undefined) this.#mustJoin = true;
    this.#asked = undefined;
  }

  #refused(refusal: string | undefined, memberId?: string): void {
    if (refusal === undefined) return;
    assert.ok(
      !["INCONSISTENT_GROUP_PROTOCOL", "FENCED_INSTANCE_ID"].includes(refusal),
      `a real client stops after ${refusal}`,
    );
    this.#mustJoin = true;
    this.assignment = undefined;
    if (refusal === "UNKNOWN_MEMBER_ID") this.memberId = "";
    else this.memberId = memberId ?? this.memberId;
  }
}

class World {
  driver = new GroupDriver({ initialDelayMs: 300 });
  ids = 0;
  readonly clients = Array.from({ length: 5 }, (_, slot) => new Client(slot, this));

  assigned(client: Client, assignment: string): void {
    assert.equal(
      assignment,
      `${client.generation} ${client.instanceId ?? client.memberId}`,
      "a member gets what the leader of its generation has assigned to it",
    );
    const stored = this.driver.stored?.members.some((member) => member.assignment === assignment);
    assert.ok(stored, "the assignment was stored before");
    client.assignment = assignment;
  }

  failOver(): void {
    this.driver = new GroupDriver({ initialDelayMs: 300, saved: this.driver.stored });
    for (const client of this.clients) client.reconnect();
  }

  run([kind, slot, ms]: readonly [Action, number, number]): void {
    const client = this.clients[slot] as Client;
    const { driver } = this;
    if (kind === "act") client.act();
    else if (kind === "round") this.round();
    else if (kind === "reconnect") client.reconnect();
    else if (kind === "store") driver.store();
    else if (kind === "fail to store") driver.store({ refusal: "COORDINATOR_NOT_AVAILABLE" });
    else if (kind === "wait") driver.wait(ms);
    else if (kind === "fail over") this.failOver();
    else {
      if (kind === "leave") driver.leave(client.memberId, client.instanceId);
      this.clients[slot] = new Client(slot, this);
    }
    this.#receive();
  }

  round(): void {
    for (const client of this.clients) client.act();
    this.driver.store();
    this.#receive();
    this.driver.wait(400);
  }

  #receive(): void {
    for (const client of this.clients) client.receive();
  }
}

const ACTIONS = [
  "act",
  "act",
  "act",
  "round",
  "round",
  "round",
  "store",
  "wait",
  "reconnect",
  "fail to store",
  "fail over",
  "leave",
  "restart",
] as const;
type Action = (typeof ACTIONS)[number];
const history = fc.array(
  fc.tuple(fc.constantFrom(...ACTIONS), fc.nat(4), fc.constantFrom(100, 400, SESSION_MS, REBALANCE_MS)),
  {
    maxLength: 120,
    size: "max",
  },
);

test("after any faults, the living members come to rest in one generation, which then survives a failover", async () => {
  await fc.assert(
    fc.property(history, (actions) => {
      const world = new World();
      for (const action of actions) world.run(action);
      for (let ms = 0; ms < 3 * REBALANCE_MS; ms += 400) world.round();
      const { generation } = world.driver.group;
      world.failOver();
      for (let ms = 0; ms < 2 * SESSION_MS; ms += 400) world.round();
      assert.deepEqual([world.driver.group.state, world.driver.group.generation], ["Stable", generation]);
      assert.deepEqual(world.driver.memberIds.sort(), world.clients.map(({ memberId }) => memberId).sort());
      for (const client of world.clients)
        assert.ok(client.generation === generation && client.assignment !== undefined);
    }),
    { seed: 23, numRuns: 100 },
  );
});

test("a group whose clients have all gone answers every request, and becomes empty without a timer or bytes", async () => {
  await fc.assert(
    fc.property(history, (actions) => {
      const world = new World();
      for (const action of actions) world.run(action);
      const { driver } = world;
      while (driver.saves.length > 0) driver.store();
      driver.wait(4 * REBALANCE_MS);
      assert.deepEqual([...driver.waiting.values()].map(refusalOf), []);
      assert.deepEqual(
        [driver.group.state, driver.group.nextDueMs(), driver.group.roster.bytes],
        ["Empty", Number.POSITIVE_INFINITY, 0],
      );
    }),
    { seed: 24, numRuns: 200 },
  );
});
