/** Backups and restores of the authors of routes, between clusters with simulated time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Quire } from "../../../../src/client/index.ts";
import { stateKinds } from "../../../../src/installed/state-kinds.ts";
import { amqpRoutes } from "../../../../src/protocols/amqp/tools/authored-routes.ts";
import { createBackup } from "../../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../../src/tools/backup/run-restore.ts";
import { deadLetterRoutes, scheduleRoutes } from "../../../../src/tools/state-kinds/authored-routes.ts";
import { leftOutOfExport, leftOutOfRestore } from "../../../../src/tools/state-kinds/left-out.ts";
import { MemoryStore } from "../../../core/object-store/memory-store.ts";
import { startStage } from "./stage.ts";

const { signal } = new AbortController();
const EVERYTHING = ["all vhost /", "all exchange /:*", "all queue /:*", "all topic *", "all group *"];

async function routesOf(quire: Quire) {
  const calls = await quire.backupCalls();
  const amqp = await quire.amqp().storedObjects({ withAuthors: true });
  const routes = [
    ...amqpRoutes(amqp),
    ...deadLetterRoutes(await calls.queues()),
    ...scheduleRoutes(await calls.schedules()),
  ];
  return routes.map(
    ({ title, authorship }) =>
      `${title}: ${authorship.authors.map(({ user }) => user)}${authorship.isSuspended ? ", suspended" : ""}`,
  );
}

/** Eve has a route of each kind. Only the binding of `open` works. */
async function backUpRoutes({ deletesAuthor = false } = {}) {
  await using source = await startStage([]);
  const { admin } = source;
  const eve = await source.addUser("eve", EVERYTHING);
  for (const name of ["payroll", "news", "sink"]) await admin.exchange(name);
  await eve.exchange("first", { "alternate-exchange": "sink" });
  await eve.queue("eves", { "x-dead-letter-exchange": "sink" });
  for (const name of ["open", "governed"]) await eve.queue(name);
  await eve.policy("^governed$", { "dead-letter-exchange": "sink" });
  await eve.bind("payroll", "eves");
  await eve.bind("news", "open");
  const calls = await eve.quire.backupCalls();
  await calls.configureQueue({ topic: "from", group: "workers", settings: { deadLetterTopic: "to" } });
  await calls.setSchedule({
    topic: "to",
    name: "tick",
    cron: "",
    timeZone: "",
    everyMs: 1_000,
    headers: [],
    priority: 0,
    tenant: "",
  });
  await eve.addRules("deny read exchange /:payroll", "deny write exchange /:sink", "deny write topic to");
  if (deletesAuthor) await admin.quire.security.deleteUser("eve");
  const destination = new Destination(new MemoryStore());
  const { manifest } = await createBackup(admin.quire, destination, { topics: [], full: false, stateKinds, signal });
  assert.match(String(await destination.store.get(`backups/${manifest.id}.jsonl`)), /^{"format":6,/);
  return {
    destination,
    routes: await routesOf(admin.quire),
    exportLacks: await leftOutOfExport(admin.quire, stateKinds),
  };
}

const saved = await backUpRoutes();

async function plan(quire: Quire, access: boolean, destination = saved.destination) {
  const choices = { topics: [], renames: new Map(), stateKinds, replicasMax: 1, groups: true, access };
  const planned = await planRestore(quire, destination, await pointAt(destination, Number.POSITIVE_INFINITY), choices);
  return {
    leftOut: (await leftOutOfRestore(quire, planned, choices)).join("\n"),
    run: () => runRestore(quire, destination, planned, { signal }),
  };
}

test("routes that a denial has stopped stay suspended after a restore, also after an interrupted one", async (t) => {
  assert.deepEqual(
    [saved.routes.length, saved.routes.filter((route) => route.endsWith(": eve, suspended")).length],
    [7, 6],
  );
  await using target = await startStage([]);
  const { admin } = target;
  const calls = Object.getPrototypeOf(await admin.quire.backupCalls());
  t.mock.method(calls, "setSchedule").mock.mockImplementationOnce(() => Promise.reject(new Error("interrupted")));
  await assert.rejects((await plan(admin.quire, true)).run(), /interrupted/);
  const withoutSchedule = saved.routes.filter((route) => !route.startsWith("schedule"));
  assert.deepEqual(await routesOf(admin.quire), withoutSchedule, "the rules precede the routes");
  await (await plan(admin.quire, true)).run();
  assert.deepEqual(await routesOf(admin.quire), saved.routes);
  for (const exchange of ["payroll", "news"]) await admin.publish(exchange);
  await target.settle();
  assert.deepEqual(
    [await admin.takes("eves"), await admin.takes("open"), await target.hasRecord("to")],
    [false, true, false],
  );
});

test("without users and rules, suspended routes keep their authors, and the plan names the routes that lose them", async () => {
  await using target = await startStage([]);
  const { leftOut, run } = await plan(target.admin.quire, false);
  assert.match(
    leftOut,
    /the authors of 1 route \(binding of open to news in \/\), because the cluster lacks these users/,
  );
  await run();
  const suspended = saved.routes.filter((route) => route.endsWith("suspended"));
  assert.deepEqual(await routesOf(target.admin.quire), suspended);
});

test("a dead-letter topic that needed no rule needs none after a restore", async () => {
  await using target = await startStage([]);
  const calls = await target.admin.quire.backupCalls();
  const author = {
    user: "oidc:eve",
    credential: "jwt",
    hasOwnRoles: true,
    isDeleted: false,
    formerRules: [],
    roles: ["oidc:staff"],
    hasUnknownRoles: false,
  };
  const authorship = { authors: [author], isImplied: true, isSuspended: false };
  await calls.configureQueue({ topic: "from", group: "workers", settings: { deadLetterTopic: "to" }, authorship });
  assert.deepEqual((await calls.queues())[0]?.authorship, authorship);
});

test("only a user who may describe the cluster sees authors, and only one who may alter it names them", async () => {
  await using target = await startStage(EVERYTHING);
  const { shop, admin } = target;
  const { leftOut, run } = await plan(shop.quire, false);
  assert.match(
    leftOut,
    /the authors of 7 routes .* user shop may not alter the cluster.*\nthe authors of 6 suspended routes/,
  );
  await run();
  assert.deepEqual(
    [(await routesOf(admin.quire)).filter((route) => route.endsWith(": shop")).length >= 7, await routesOf(shop.quire)],
    [true, []],
  );
  const author = { user: "admin", credential: "token", hasOwnRoles: false, roles: [], hasUnknownRoles: false };
  const authorship = { authors: [author], isImplied: false, isSuspended: false };
  const calls = await shop.quire.backupCalls();
  const spec = {
    vhost: "/",
    source: "payroll",
    destination: "open",
    destinationType: "queue",
    routingKey: "",
    arguments: [],
  } as const;
  for (const request of [
    () => shop.quire.amqp().declareExactly({ kind: "binding", spec }, undefined, {}, { authorship }),
    () => calls.configureQueue({ topic: "from", group: "others", settings: {}, authorship }),
    () =>
      calls.setSchedule({
        topic: "to",
        name: "tock",
        cron: "",
        timeZone: "",
        everyMs: 1_000,
        headers: [],
        priority: 0,
        tenant: "",
        authorship,
      }),
  ])
    await assert.rejects(request, /user shop may not alter the cluster/);
});

test("an export names the suspended routes, which would work in a copy", () => {
  assert.match(
    saved.exportLacks.join("\n"),
    /the authors of 6 suspended routes \(alternate exchange of first in \/, binding of eves to payroll in \//,
  );
});

test("the routes of a deleted user work after a restore if they worked before, and no others", async () => {
  const { destination, routes } = await backUpRoutes({ deletesAuthor: true });
  assert.deepEqual(routes, saved.routes);
  for (const hasAccess of [true, false]) {
    await using target = await startStage([]);
    const { admin } = target;
    await (await plan(admin.quire, hasAccess, destination)).run();
    assert.deepEqual(await routesOf(admin.quire), routes);
    for (const exchange of ["payroll", "news"]) await admin.publish(exchange);
    assert.deepEqual([await admin.takes("eves"), await admin.takes("open")], [false, true]);
  }
});
