import assert from "node:assert/strict";
import { test } from "node:test";
import { RecentMap } from "../../../../src/base/algorithms/recent-map.ts";
import { FairQueue } from "../../../../src/server/security/logins/fair-queue.ts";
import { sourceOf } from "../../../../src/server/security/logins/source-of.ts";
import { settle } from "../../../support/fake-clock.ts";
import { refusal } from "../../../support/refusals.ts";

test("sources take turns, with a limited number of running and waiting tasks", async () => {
  const queue = new FairQueue({ runningMax: 2, waitingMax: 3, waitingPerSourceMax: 2 });
  const running = new Map<string, () => void>();
  const run = (name: string): Promise<void> =>
    queue.run(name.slice(0, 1), () => new Promise<void>((end) => running.set(name, end)));
  const finish = async (name: string): Promise<string[]> => {
    running.get(name)?.();
    running.delete(name);
    await settle();
    return [...running.keys()];
  };
  const accepted = ["a1", "a2", "a3"].map(run);
  await refusal("THROTTLED", () => run("a4"));
  accepted.push(run("b1"), run("b2"));
  await refusal("THROTTLED", () => run("b3"));
  accepted.push(run("c1"));

  assert.deepEqual(await finish("none"), ["a1", "b1"]);
  assert.deepEqual(await finish("a1"), ["b1", "c1"]);
  assert.deepEqual(await finish("b1"), ["c1", "a2"]);
  for (const name of ["c1", "a2", "b2", "a3"]) await finish(name);
  await Promise.all(accepted);
});

test("a task that fails makes room for the next one", async () => {
  const queue = new FairQueue({ runningMax: 1, waitingMax: 3, waitingPerSourceMax: 3 });
  const [failed, next] = [
    queue.run("a", () => Promise.reject(new Error("failed"))),
    queue.run("a", async () => "next"),
  ];
  await assert.rejects(failed, /failed/);
  assert.equal(await next, "next");
});

test("a recent map forgets the entries that are not used", () => {
  const map = new RecentMap<number>(10);
  for (let key = 0; key < 100; key++) {
    map.set(String(key), key);
    map.get("0");
  }
  assert.deepEqual([map.get("0"), map.get("70"), map.get("95")], [0, undefined, 95]);
});

test("the source of a login is its IPv4 address or its IPv6 network, with or without brackets", () => {
  const addresses = [
    "10.0.0.1:80",
    "::ffff:10.0.0.1:80",
    "[2001:db8::1]:80",
    "2001:db8:0:0:5:6:7:8:80",
    "2001:db8:0:1::1:80",
    "::1:80",
    "unknown",
  ];
  const sources = [
    "10.0.0.1",
    "10.0.0.1",
    "2001:db8:0:0::/64",
    "2001:db8:0:0::/64",
    "2001:db8:0:1::/64",
    "0:0:0:0::/64",
    "unknown",
  ];
  assert.deepEqual(addresses.map(sourceOf), sources);
});
