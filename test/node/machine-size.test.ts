import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../src/base/limits.ts";
import { coreLimit, fittingProcesses } from "../../src/node/machine-size.ts";

const GIB = 1024 * MIB;
const limitOf = (groups: string, files: Readonly<Record<string, string>>): number =>
  coreLimit((path) => (path === "/proc/self/cgroup" ? groups : (files[path.replace("/sys/fs/cgroup", "")] ?? "")));

test("a machine fits one broker for every two cores, as far as its memory allows", () => {
  const fitting = (cores: number, gib: number, settingGib = 0): number =>
    fittingProcesses({ cores, memoryBytes: gib * GIB }, settingGib * GIB);
  assert.deepEqual([fitting(0.5, 8), fitting(3, 8), fitting(16, 64), fitting(256, 512)], [1, 1, 8, 64]);
  assert.deepEqual([fitting(16, 0.5), fitting(16, 3), fitting(16, 8, 4), fitting(16, 2, 0.5)], [1, 3, 2, 4]);
});

test("the lowest CPU limit of a control group and its parents counts", () => {
  const limited = (group: string, quota: number) => ({
    [`/cpu${group}/cpu.cfs_quota_us`]: `${quota}\n`,
    [`/cpu${group}/cpu.cfs_period_us`]: "100000\n",
  });
  const files = { ...limited("/slice/quire", -1), ...limited("/slice", 450_000), ...limited("", 800_000) };
  assert.equal(limitOf("4:cpu:/slice/quire\n", files), 4.5);
  assert.equal(limitOf("", {}), Number.POSITIVE_INFINITY);
});

test("a container with control groups of version 1 finds its limit at the root", () => {
  const groups = "5:cpuset:/docker/a\n4:cpu,cpuacct:/docker/a\n";
  const withQuota = (quota: string): number =>
    limitOf(groups, { "/cpu,cpuacct/cpu.cfs_quota_us": quota, "/cpu,cpuacct/cpu.cfs_period_us": "100000\n" });
  assert.deepEqual([withQuota("600000\n"), withQuota("-1\n")], [6, Number.POSITIVE_INFINITY]);
});
