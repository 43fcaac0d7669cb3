/** The checks that need a stopped broker: databases, journal and logs. */
import { resolve } from "node:path";
import { QuireError } from "../../base/errors.ts";
import { METADATA_REPLICA_SET } from "../../base/ids.ts";
import { formatBytes, plural } from "../../base/text/format.ts";
import { shellWord } from "../../base/text/shell-word.ts";
import { readJournalEnds } from "../../core/storage/journal/journal-ends.ts";
import { JournalList } from "../../core/storage/journal/journal-list.ts";
import { recoverJournal } from "../../core/storage/journal/recover-journal.ts";
import { logKeyOf } from "../../core/storage/replica-store.ts";
import { loadPendingRecovery } from "../../node/pending-recovery.ts";
import { explainUnusable } from "../../node/unusable-folder.ts";
import type { Config } from "../../server/config/settings.ts";
import { moveAwayCommand } from "./check-folder.ts";
import { IF_DOUBT_HALTS } from "./check-quorums.ts";
import { type DiskCopy, withDiskCopy } from "./disk-copy.ts";
import { type Finding, listed, ok, problem, refusal, warning } from "./finding.ts";
import { type Copy, type FolderContents, readContents, replicaSetName } from "./folder-contents.ts";

export interface ContentsOptions {
  readonly config: Config;
  readonly isDeep: boolean;
  /** Returns the command line of `quire doctor` with these words and the settings of this broker. */
  readonly doctorCommand: (words: string) => string;
}

const AWAIT_REPAIR = {
  remedy: `Start the broker, and stop no other broker until every replica is complete. ${IF_DOUBT_HALTS}`,
  command: "quire cluster status --wait",
};

export async function checkContents(
  options: ContentsOptions,
): Promise<{ readonly findings: readonly Finding[]; readonly contents?: FolderContents }> {
  const { config, isDeep, doctorCommand } = options;
  try {
    return await withDiskCopy(config, async (copy) => {
      const pending = await loadPendingRecovery(copy.disk.folder.store);
      if (pending !== undefined) {
        const advice = {
          meaning: "The broker does not start before it is finished.",
          remedy: "Finish it.",
          command: doctorCommand(pending.command),
        };
        return { findings: [problem("folder", "a recovery was interrupted", advice)] };
      }
      const findings = [checkDatabases(copy), await checkJournal(copy)];
      const contents = await readContents(copy.disk, isDeep);
      return contents === undefined
        ? { findings }
        : { findings: [...findings, ...checkLogs(contents, options)], contents };
    });
  } catch (error) {
    const thrown = explainUnusable(config.dataFolder, error);
    if (thrown instanceof Error && "errno" in thrown) {
      const advice = {
        meaning: "The databases and logs were not checked.",
        remedy: "Look for errors of the disk.",
        command: "sudo dmesg --level=err,warn",
      };
      return { findings: [problem("folder", thrown.message, advice)] };
    }
    if (!(thrown instanceof QuireError)) throw thrown;
    const isLost = thrown.reason === "LOG_CORRUPT" || thrown.message.includes("remove the folder");
    return { findings: [isLost ? lostFolder(thrown.message, config) : refusal("folder", thrown.message)] };
  }
}

function lostFolder(message: string, { dataFolder }: Config): Finding {
  const folder = resolve(dataFolder);
  return problem("database", message.split("; ")[0] ?? message, {
    meaning:
      "The broker does not start, because it has lost its votes. " +
      "With an empty folder, it gets its data from the other brokers.",
    remedy:
      "If the other brokers serve all partitions, move the folder away and start the broker. " +
      "Otherwise keep the folder, and count this broker as lost: see docs/operate/disasters.md.",
    command: moveAwayCommand(folder, "broken"),
  });
}

function checkDatabases({ disk, databaseDamage: [damage] }: DiskCopy): Finding {
  if ([...disk.stamps.marks.forgetful()].length > 0) {
    return warning("database", "both copies went back in time, and may lack votes and acknowledged records", {
      meaning: "The replicas of this broker count again when all their other voters have answered and repaired them.",
      remedy: "Start this broker and all others. Let no job delete *.log files in a data folder.",
    });
  }
  if (damage === undefined) return ok("database", "both copies are intact");
  return warning("database", damage.split("; ")[0] ?? damage, {
    meaning: "The other copy is intact, so nothing is lost. The broker restores the damaged one when it starts.",
    remedy: "Start the broker. If this happens again, replace the disk.",
  });
}

async function checkJournal({ disk: { folder }, files }: DiskCopy): Promise<Finding> {
  const { files: numbers, group } = await JournalList.load(folder.store);
  if (numbers.length === 0) return ok("journal", "empty");
  const ends = await readJournalEnds(files, folder.journal);
  const { isDamaged } = await recoverJournal({
    files,
    folder: folder.journal,
    listed: numbers,
    group,
    replicas: await folder.store.replicas(),
    ends,
  });
  if (!isDamaged) return ok("journal", `${plural(numbers.length, "file")}, intact`);
  return warning("journal", `a file in ${folder.journal} is missing or damaged`, {
    meaning:
      "Any log of this broker may lack its newest entries. " +
      "Its replicas do not count until other brokers have completed them.",
    ...AWAIT_REPAIR,
  });
}

function hasOtherVoters({ log, damage, replicaId, replicaSetId }: Copy, { metadata }: FolderContents): boolean {
  const target = metadata.targetOf(replicaSetId);
  if (log === undefined && target === undefined) return true;
  // The lost end of a log may have completed a change of voters, and the new voters then repair the log.
  const mayLackVoters = log === undefined || (log.doubt === "damaged" && damage === undefined);
  const sets = [log?.configuration, ...(mayLackVoters ? [log?.configuration.incoming, target] : [])];
  return sets.some((set) => set?.voters.some((voter) => voter.replicaId !== replicaId));
}

export function checkLogs(contents: FolderContents, { config, isDeep, doctorCommand }: ContentsOptions): Finding[] {
  const { metadata } = contents;
  const copies = contents.copies.filter(({ replicaSetId }) => !metadata.isDeleted(replicaSetId));
  const names = (some: readonly Copy[]): string =>
    listed(some.map(({ replicaSetId }) => replicaSetName(metadata, replicaSetId)));
  const isDamaged = ({ damage, log }: Copy): boolean => damage !== undefined || log?.doubt === "damaged";
  const shared = copies.filter((copy) => hasOtherVoters(copy, contents));
  const findings = copies
    .filter((copy) => isDamaged(copy) && !hasOtherVoters(copy, contents))
    .map((copy) => soleDamage(copy, contents, doctorCommand));
  const hidden = shared.filter(({ log }) => log?.damagedBefore !== undefined && log.doubt !== "damaged");
  for (const copy of hidden) findings.push(hiddenDamage(copy, contents, config));
  const damaged = shared.filter((copy) => isDamaged(copy) && !hidden.includes(copy));
  if (damaged.length > 0) {
    const meaning =
      "Acknowledged entries are missing on this disk. The broker usually gets them from the other replicas; " +
      "until then these replicas do not count.";
    findings.push(problem("logs", `damaged: ${names(damaged)}`, { meaning, ...AWAIT_REPAIR }));
  }
  const torn = shared.filter((copy) => copy.log?.doubt === "torn" && !isDamaged(copy));
  if (torn.length > 0) {
    const meaning = "This is normal after a crash or a loss of power. The other replicas usually complete these logs.";
    findings.push(warning("logs", `the last write was interrupted: ${names(torn)}`, { meaning, ...AWAIT_REPAIR }));
  }
  if (findings.length > 0) return findings;
  const size = formatBytes(copies.reduce((sum, { log }) => sum + (log?.bytes ?? 0), 0));
  return [
    ok(
      "logs",
      `${plural(copies.length, "log")}, ${size}; ` +
        `${isDeep ? "all checksums are right" : "their ends are intact (--deep reads all records)"}`,
    ),
  ];
}

/**
 * A broker finds damage before the checkpoint only when it reads there, and counts the replica as complete until then.
 */
function hiddenDamage(copy: Copy, { metadata }: FolderContents, { dataFolder }: Config): Finding {
  const folder = resolve(dataFolder, "logs", logKeyOf(copy));
  return problem("logs", `${replicaSetName(metadata, copy.replicaSetId)} is damaged: ${copy.damage?.split("; ")[0]}`, {
    meaning:
      "The broker does not notice this until it reads there. " +
      "Until then, the partition has one copy less than it reports.",
    remedy:
      "If the other replicas are complete, set the log aside and start the broker, which then fills the replica again.",
    command: `mv -T ${shellWord(folder)} ${shellWord(`${folder}.damaged`)}`,
  });
}

function soleDamage(
  { replicaSetId, log, damage }: Copy,
  { metadata }: FolderContents,
  doctorCommand: ContentsOptions["doctorCommand"],
): Finding {
  const summary =
    `${replicaSetName(metadata, replicaSetId)} is damaged, ` +
    `and has no other replica${damage === undefined ? "" : `: ${damage.split("; ")[0]}`}`;
  const found = replicaSetId === METADATA_REPLICA_SET ? undefined : metadata.sections.topics.partitionOf(replicaSetId);
  if (found !== undefined && log?.damagedBefore !== undefined && log.doubt !== "damaged") {
    return problem("logs", summary, {
      meaning: `Readers cannot pass the damage, which lies before offset ${log.damagedBefore}.`,
      remedy:
        "Start the broker, " +
        "copy the records before the damage with quire consume, then delete them and the damaged segment.",
      command: `quire topic trim ${found.topic.name} --partition ${found.partition.partition} --before ${log.damagedBefore}`,
    });
  }
  return problem("logs", summary, {
    meaning: "The entries behind the damage are lost, and the replica does not serve until an operator accepts that.",
    remedy: "See what a recovery would keep. This command changes nothing.",
    command: doctorCommand("recover --lost none"),
  });
}
