import assert from "node:assert/strict";
import { access, authors } from "./access.ts";
import { amqp, amqpPolicies } from "./amqp.ts";
import { compactedJobs, compaction } from "./compaction.ts";
import { carriedJobs, flows, jobFeatures, jobs, runningJobs } from "./jobs.ts";
import { kafkaBatches, kafkaGroups, kafkaTransactions, shareGroups } from "./kafka.ts";
import type { Kind, NewSite, OldSite } from "./kind.ts";
import { adoptedTopics, capitalDeadLetterTopics, companionNames } from "./level-rules.ts";
import { mqtt } from "./mqtt.ts";
import { producers } from "./producers.ts";
import { consumerGroups, growth, records, schemas, segments, topicSettings } from "./records.ts";
import { halfMessages, remoting, rocketmq } from "./rocketmq.ts";
import { tiers } from "./tiers.ts";
import { copies, transactions } from "./transactions.ts";

/** The samples have their notes under these names. */
const KINDS: Readonly<Record<string, Kind<unknown>>> = {
  records,
  segments,
  topicSettings,
  consumerGroups,
  growth,
  schemas,
  producers,
  jobs,
  runningJobs,
  carriedJobs,
  jobFeatures,
  flows,
  transactions,
  access,
  authors,
  compaction,
  compactedJobs,
  copies,
  tiers,
  kafkaBatches,
  kafkaGroups,
  kafkaTransactions,
  shareGroups,
  amqp,
  amqpPolicies,
  mqtt,
  rocketmq,
  halfMessages,
  remoting,
  capitalDeadLetterTopics,
  companionNames,
  adoptedTopics,
};

/** The notes of all rounds, by the name of their kind. */
export type Notes = Record<string, unknown[]>;

/** Waits for all kinds, so that none is still at work when a failure stops the cluster. */
async function forEachKind(names: string[], work: (kind: Kind<unknown>, name: string) => Promise<void>): Promise<void> {
  const failures: string[] = [];
  await Promise.all(
    names.map((name) =>
      work(KINDS[name] ?? assert.fail(`there is no kind ${name}`), name).catch((error: Error) => {
        failures.push(`${name}: ${error.stack}`);
      }),
    ),
  );
  if (failures.length > 0) assert.fail(failures.join("\n"));
}

/** Writes a round of every kind that the level allows, and adds its notes. */
export const writeRound = (site: OldSite, notes: Notes): Promise<void> =>
  forEachKind(Object.keys(KINDS), async (kind, name) => {
    if (kind.level > site.level) return;
    if (notes[name] === undefined) await kind.prepare?.(site);
    notes[name] = [...(notes[name] ?? []), await kind.write(site)];
  });

/** Uses the state of every kind that has notes, and thereby changes it. */
export const checkKinds = (site: NewSite, notes: Notes): Promise<void> =>
  forEachKind(Object.keys(notes), async (kind, name) => await kind.check?.(site, notes[name] ?? []));
