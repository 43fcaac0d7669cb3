/** The kinds of state of queue groups, share groups and schedules. */

import { isDeepStrictEqual } from "node:util";
import { ifGiven } from "../../base/if-given.ts";
import { namedThings } from "../../base/text/named-things.ts";
import type { TopicPoint } from "../backup/restore-point.ts";
import { queueGroups as queueGroupsSection } from "../cluster-file/sections/queue-groups.ts";
import { schedules as schedulesSection } from "../cluster-file/sections/schedules.ts";
import { shareGroups as shareGroupsSection } from "../cluster-file/sections/share-groups.ts";
import { deadLetterRoutes, scheduleRoutes } from "./authored-routes.ts";
import { namedQueues } from "./searches.ts";
import type { BackupView, MirrorView, StateKind } from "./state-kind.ts";
import { NO_DEFINITION } from "./topic-kinds.ts";

const savedQueues = ({ name: topic, queues, amqpQueues = [] }: TopicPoint) =>
  queues.map(({ group }) => ({
    topic,
    group,
    ...ifGiven(
      "amqpQueue",
      amqpQueues.find((queue) => queue.group === group),
    ),
  }));

export const queueGroups: StateKind = {
  name: "queue groups",
  storedIn: { fields: ["queues"] },
  backup: {
    copied: "",
    notChosen: ({ choices, saved }) => namedQueues(choices.groups ? [] : saved.flatMap(savedQueues), ""),
  },
  mirror: { copied: "without deletions, and only while the group has no workers in the target" },
  definition: {
    copied: "except those that AMQP queues create",
    file: { position: 30, sections: [queueGroupsSection] },
    routes: async (quire) => deadLetterRoutes(await (await quire.backupCalls()).queues()),
  },
};

export const pauses: StateKind = {
  name: "pauses",
  title: "pauses of queue groups",
  storedIn: { fields: ["queues"] },
  backup: { copied: "" },
  mirror: { copied: "" },
  definition: {
    omitted: "",
    async find({ quire }) {
      const paused = (await quire.queues()).filter((queue) => queue.paused);
      return namedQueues(paused, "the pause of");
    },
  },
};

export const jobs: StateKind = {
  name: "jobs",
  title:
    "finished and unfinished jobs with their options, attempts and due times; " +
    "[flows](#flows-and-results), kept results, pauses of tenants, unique and replaced jobs",
  storedIn: { modules: ["queues", "flows"] },
  backup: { copied: "but not tenants' rate usage; running jobs repeat their attempt" },
  mirror: { copied: "like a backup" },
  definition: NO_DEFINITION,
};

export const deadLetters: StateKind = {
  name: "dead letters",
  storedIn: { modules: ["queues"] },
  backup: { copied: "" },
  mirror: {
    copied: "if their topic is selected; the group itself lists only those that hold a key",
    async find({ queues }) {
      const withDead = (await queues()).filter(({ dead, heldKeys }) => dead > heldKeys);
      return namedQueues(withDead, "the list of dead letters of");
    },
  },
  definition: NO_DEFINITION,
};

export const abandonment: StateKind = {
  name: "settings abandonAfterMs",
  title: "`abandonAfterMs` of queue groups",
  storedIn: { fields: ["queues"] },
  backup: { copied: "" },
  mirror: {
    omitted: "",
    async find({ queues }) {
      const abandoning = (await queues()).filter(({ abandonAfterMs }) => abandonAfterMs !== undefined);
      return namedQueues(abandoning, "the setting abandonAfterMs of");
    },
  },
  definition: { copied: "" },
};

async function findRetrying({ queues }: BackupView | MirrorView): Promise<string[]> {
  const failing = (await queues()).filter(({ retrying, totals }) => retrying > 0 && totals.failedAttempts > 0);
  return namedQueues(failing, "the last errors of retrying jobs in");
}

export const jobErrors: StateKind = {
  name: "errors of retrying jobs",
  title: "the last errors of unfinished jobs, and stack traces",
  storedIn: { modules: ["queues"] },
  backup: { omitted: "", find: findRetrying },
  mirror: { omitted: "", find: findRetrying },
  definition: NO_DEFINITION,
};

/** The totals of a copy start at 0, and its running jobs have reported no progress. */
async function findCounters({ queues }: BackupView | MirrorView): Promise<string[]> {
  const counting = (await queues()).filter(({ totals }) => Object.values(totals).some((total) => total > 0));
  const busy = (await queues()).filter(({ running }) => running > 0);
  return [...namedQueues(counting, "the totals of"), ...namedQueues(busy, "the progress of running jobs in")];
}

export const counters: StateKind = {
  name: "totals and progress",
  title: "the totals of queue groups, and progress reports",
  storedIn: { modules: ["queues"] },
  isUsual: true,
  backup: { omitted: "", find: findCounters },
  mirror: { omitted: "", find: findCounters },
  definition: NO_DEFINITION,
};

export const schedules: StateKind = {
  name: "schedules",
  storedIn: { fields: ["queues"] },
  backup: {
    copied: "but runs due between the backup and the restore are skipped; the next does not wait for a restored job",
    notChosen: ({ choices, saved }) =>
      namedThings(
        choices.groups ? [] : saved.flatMap((topic) => topic.schedules.map(({ name }) => `${name} of ${topic.name}`)),
        "schedule",
      ),
    async kept({ quire, plan }) {
      const filled = plan.topics.filter(({ action }) => action === "fill");
      const wanted = filled.flatMap(({ name: topic, source }) =>
        source.schedules.map(({ name }) => `${name} of ${topic}`),
      );
      const own = new Set(
        wanted.length === 0 ? [] : (await quire.schedules()).map(({ name, topic }) => `${name} of ${topic}`),
      );
      const kept = wanted.filter((name) => own.has(name));
      return namedThings(kept, "schedule");
    },
  },
  mirror: {
    omitted: "",
    async find({ source, hasTopic }) {
      const names = (await source.schedules()).flatMap(({ topic, name }) =>
        hasTopic(topic) ? `${name} of ${topic}` : [],
      );
      return namedThings(names, "schedule");
    },
  },
  definition: {
    copied: "",
    file: { position: 50, sections: [schedulesSection] },
    routes: async (quire) => scheduleRoutes(await (await quire.backupCalls()).schedules()),
  },
};

const namedShareGroups = (groups: readonly { readonly group: string }[]): string[] =>
  namedThings(
    groups.map(({ group }) => group),
    "share group",
    "the configurations of",
  );

export const shareConfigs: StateKind = {
  name: "share configurations",
  title: "configurations of share groups",
  storedIn: { fields: ["shareSettings"] },
  backup: {
    copied: "",
    async find({ quire, manifest: { access, shareGroups = [] } }) {
      // Only a backup of the whole cluster has `access`.
      if (access !== undefined) return [];
      const saved = new Set(shareGroups.map(({ group }) => group));
      return namedShareGroups(
        (await (await quire.backupCalls()).shareConfigs()).filter(({ group }) => !saved.has(group)),
      );
    },
    notChosen({ plan, choices, saved }) {
      const used = new Set(saved.flatMap(({ queues }) => queues.map(({ group }) => group)));
      const isChosen = (group: string): boolean => choices.groups && (choices.topics.length === 0 || used.has(group));
      return namedShareGroups((plan.point.shareGroups ?? []).filter(({ group }) => !isChosen(group)));
    },
    async kept({ quire, plan: { shareGroups = [] } }) {
      if (shareGroups.length === 0) return [];
      const own = new Map(
        (await (await quire.backupCalls()).shareConfigs()).map(({ group, configs }) => [group, configs]),
      );
      return namedShareGroups(
        shareGroups.filter(({ group, configs }) => !isDeepStrictEqual(own.get(group) ?? configs, configs)),
      );
    },
  },
  mirror: { copied: "but with `--prefix` or `--keep-settings`, the target keeps its own" },
  definition: { copied: "", file: { position: 20, sections: [shareGroupsSection] } },
};
