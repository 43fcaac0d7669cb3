import assert from "node:assert/strict";
import { test } from "node:test";
import { createMethodTable } from "../../../src/api/method-table.ts";
import type { AccessRule, Permission } from "../../../src/base/access/access.ts";
import { checkPermissions } from "../../../src/base/access/check-permissions.ts";
import { ownCall } from "../../../src/base/call-context.ts";
import { offset } from "../../../src/base/ids.ts";
import { changeMqtt } from "../../../src/protocols/mqtt/state/mappings/mqtt-admin.ts";
import { authorize } from "../../../src/server/listener/grpc/authorize.ts";
import { deleteTopic, trim, updateTopic } from "../../../src/server/routing/topics.ts";
import { UserPermissions } from "../../../src/server/security/user-permissions.ts";
import { Scenario } from "../../simulation/scenarios/scenario.ts";
import { FakeAccess } from "../../support/fake-access.ts";
import { ScenarioQueue } from "../amqp/scenarios/stored-queue-support.ts";

/** A user who may do everything with topics and groups. */
function userWith(...more: Pick<AccessRule, "resource" | "deny">[]) {
  const access = new FakeAccess();
  const rules = [{ resource: "topic", deny: false } as const, { resource: "group", deny: false } as const, ...more];
  const add = rules.map(
    (rule): AccessRule => ({
      ...rule,
      principal: "user:ada",
      operation: "all",
      name: rule.resource === "cluster" ? "" : "*",
    }),
  );
  access.apply({ kind: "change-rules", add, remove: [] });
  const call = ownCall(() => 10_000);
  return {
    ...call,
    permissions: new UserPermissions({ access, caller: { principal: "ada", address: "" }, call, denied() {} }),
  };
}

test("a general call that deletes messages needs the permission of the owner's call, and a denial also stops workers", () =>
  Scenario.run(async (scenario, { quire }) => {
    await ScenarioQueue.declare(scenario, "q");
    await ScenarioQueue.declare(scenario, "log", { "x-queue-type": "stream" });
    await quire.topic("mqtt").create();
    const routing = scenario.controller?.routing ?? assert.fail();
    const { topicId = "" } = routing.view.topic("mqtt") ?? {};
    await changeMqtt(routing, { kind: "start-mqtt", added: [{ topic: "mqtt", topicId, firstOffsets: [] }] });
    const [plain, denied] = [userWith(), userWith({ resource: "queue", deny: true })];
    const owner = userWith({ resource: "queue", deny: false }, { resource: "cluster", deny: false });
    type User = typeof plain;
    const ask = async (method: string, { permissions, caller }: User): Promise<void> => {
      const row = createMethodTable().get(`/quire.v1.QueueService/${method}`);
      assert.ok(row !== undefined && "needs" in row);
      checkPermissions(
        permissions,
        row.needs({ topic: "q", group: "amqp", settings: { paused: true } } as never, routing, caller),
      );
    };

    for (const method of ["Take", "CancelJob", "RescheduleJob", "ResolveDeadLetters", "ConfigureQueue"]) {
      await assert.rejects(ask(method, denied), { reason: "PERMISSION_DENIED", message: /serves the AMQP queue 'q'/ });
      await ask(method, plain);
    }
    await updateTopic(routing, "log", { settings: { retentionMs: 0 } }, denied);
    const calls: [(user: User) => Promise<unknown>, RegExp][] = [
      [(user) => ask("DrainQueue", user), /quire amqp queue purge q/],
      [(user) => trim(routing, { topic: "q", partition: 0 }, offset(0), user), /quire amqp queue purge q/],
      [(user) => trim(routing, { topic: "log", partition: 0 }, offset(0), user), /quire amqp queue delete log/],
      [
        (user) => updateTopic(routing, "log", { settings: { retentionMs: 60_000 } }, user),
        /quire amqp queue delete log/,
      ],
      [(user) => deleteTopic(routing, "q", user), /quire amqp queue delete q/],
      [(user) => deleteTopic(routing, "mqtt", user), /quire mqtt/],
    ];
    for (const [call, message] of calls) {
      await assert.rejects(call(plain), { reason: "PERMISSION_DENIED", message });
      await call(owner);
    }
  }));

test("a queue's history is refused before its fields are checked, and only after the newest rules have arrived", () =>
  Scenario.run(async (scenario) => {
    await ScenarioQueue.declare(scenario, "q");
    let { permissions } = userWith({ resource: "topic", deny: true });
    let newest = permissions;
    const access = {
      permissions: {
        allows: (permission: Permission) => permissions.allows(permission),
        refusal: (needed: readonly Permission[]) => permissions.refusal(needed),
      },
      newestRules: async () => {
        permissions = newest;
      },
    };
    const routing = scenario.controller?.routing ?? assert.fail();
    const step = authorize({ accessOf: () => access } as never, createMethodTable(), routing);
    const method = "/quire.v1.StatisticsService/GetHistory";
    const ask = async (topic: string) =>
      await step({ method, context: {}, request: { subject: "queue", queue: { topic, group: "amqp" } } } as never);

    // Otherwise the refusal of a wrong duration would show which queues exist.
    for (const topic of ["q", "missing"]) await assert.rejects(ask(topic), { reason: "PERMISSION_DENIED" });
    const ownRules = [{ resource: "vhost", deny: false } as const, { resource: "queue", deny: false } as const];
    newest = userWith({ resource: "topic", deny: true }, ...ownRules).permissions;
    await ask("q");
    assert.equal(permissions, newest);
    await assert.rejects(ask("missing"), { reason: "PERMISSION_DENIED" });
  }));
