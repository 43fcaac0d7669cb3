/** Writes the sample with the given name. See ../README.md. */
import assert from "node:assert/strict";
import { cpSync, globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";
import { join } from "node:path";
import { packageFile } from "../../../src/base/package-file.ts";
import { type Notes, writeRound } from "../kinds/all-kinds.ts";
import { dataFolderOf, EXPECTED_FILE, type Expected, type ExpectedBackup, saveSample } from "../sample.ts";
import { readVisibleState } from "../visible-state.ts";
import { HISTORIES, type History } from "./histories.ts";
import { OldCluster } from "./old-cluster.ts";

/** The first level at which a release made backups. */
const BACKUPS = 8;
/** The folders of these levels are kept too, because no release has written them, and they are small. */
const EARLY_LEVEL_MAX = 7;
/** LevelDB's own logs, which nothing reads, and what the kinds needed only for a moment. */
const NOT_SAVED = ["**/LOG", "**/LOG.old", "temporary"];

async function backUp(cluster: OldCluster, folder: string, backup: Omit<ExpectedBackup, "format">) {
  await cluster.run("backup", "create", backup.folder, ...(backup.topics ?? []).flatMap((name) => ["--topic", name]));
  const newest =
    globSync(join(folder, backup.folder, "backups/2*.jsonl"))
      .sort()
      .at(-1) ?? "";
  const [head = ""] = readFileSync(newest, "utf8").split("\n");
  return { ...backup, format: JSON.parse(head).format };
}

async function live({ stages, partialBackups = {} }: History, cluster: OldCluster, folder: string): Promise<Expected> {
  const notes: Notes = {};
  const earlierFolders: string[] = [];
  for (const [round, stage] of stages.entries()) {
    const { commit, level, onlyRaises } = stage;
    const isLast = round === stages.length - 1;
    console.log(`round ${round}: ${commit} at level ${level}`);
    await cluster.start(stage);
    await stage.operate?.(cluster);
    const site = { ...cluster.site, round, level, isLast, run: (...args: string[]) => cluster.run(...args) };
    if (!onlyRaises) await writeRound(site, notes);
    // Each backup adds to the earlier ones, so the newest has chunks of several releases.
    const backups = level >= BACKUPS ? [await backUp(cluster, folder, { folder: "backup" })] : [];
    if (!isLast) {
      await cluster.stop();
      if (level > EARLY_LEVEL_MAX || stages[round + 1]?.commit === commit) continue;
      earlierFolders.push(`after-round-${round}`);
      cpSync(join(folder, dataFolderOf(1)), join(folder, `after-round-${round}`), { recursive: true });
      continue;
    }
    for (const [kind, topics] of Object.entries(partialBackups))
      backups.push(await backUp(cluster, folder, { folder: `backup-of-${kind}`, kind, topics }));
    const visible = await readVisibleState(cluster.site.quire, level);
    await stage.settle?.(cluster);
    await cluster.crash();
    return { endedMs: Date.now(), brokers: cluster.brokers, earlierFolders, backups, visible, notes };
  }
  assert.fail("the history has no stage");
}

/** Refuses files that tell where they were made. */
function checkAnonymous(folder: string, hostname: string): void {
  const traces = [packageFile(""), folder, `${os.homedir()}/`, `${hostname} pid`, `"${hostname}"`];
  for (const file of globSync(join(folder, "**")).filter((path) => statSync(path).isFile())) {
    const content = readFileSync(file);
    for (const trace of traces) assert.ok(!content.includes(trace), `${file} contains ${trace}`);
  }
}

const [name = ""] = process.argv.slice(2);
const history = HISTORIES[name] ?? assert.fail(`name one of these samples: ${Object.keys(HISTORIES).join(", ")}`);

// Clients name themselves after their host, and brokers store those names.
const hostname = os.hostname();
os.hostname = () => "sample";
syncBuiltinESMExports();

const logFolder = mkdtempSync(join(os.tmpdir(), "quire-sample-"));
const folder = join(logFolder, "sample");
mkdirSync(folder);
console.log(`After a failure, the folders and logs stay in ${logFolder}.`);
{
  await using cluster = await OldCluster.create({ folder, logFolder });
  const expected = await live(history, cluster, folder);
  writeFileSync(join(folder, EXPECTED_FILE), JSON.stringify(expected));
  const kept = expected.brokers.map(({ nodeId }) => dataFolderOf(nodeId));
  const removedBrokers = globSync("broker-*", { cwd: folder }).filter((path) => !kept.includes(path));
  for (const path of [...globSync(NOT_SAVED, { cwd: folder }), ...removedBrokers])
    rmSync(join(folder, path), { recursive: true, force: true });
}
checkAnonymous(folder, hostname);
saveSample(name, folder);
rmSync(logFolder, { recursive: true });
// The client still has its open transaction and its running job.
process.exit(0);
