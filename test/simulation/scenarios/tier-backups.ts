import { stateKinds } from "../../../src/installed/state-kinds.ts";
import { createBackup } from "../../../src/tools/backup/create-backup.ts";
import { Destination } from "../../../src/tools/backup/destination.ts";
import { planRestore } from "../../../src/tools/backup/restore-plan.ts";
import { pointAt } from "../../../src/tools/backup/restore-point.ts";
import { runRestore } from "../../../src/tools/backup/run-restore.ts";
import { MemoryStore } from "../../core/object-store/memory-store.ts";
import type { TierStage } from "./tier-stage.ts";

const { signal } = new AbortController();

export function newBackups() {
  const destination = new Destination(new MemoryStore());
  const choices = { topics: [], renames: new Map(), stateKinds, replicasMax: undefined, groups: true, access: true };
  return {
    async backUp({ quire, process }: Pick<TierStage, "quire" | "process">): Promise<void> {
      await createBackup(quire, destination, { topics: [], full: false, stateKinds, signal, ports: process });
    },
    /** Returns the warnings. */
    async restore({ quire }: Pick<TierStage, "quire">): Promise<string> {
      const plan = await planRestore(quire, destination, await pointAt(destination, Number.POSITIVE_INFINITY), choices);
      await runRestore(quire, destination, plan, { signal });
      return String(plan.warnings);
    },
  };
}
