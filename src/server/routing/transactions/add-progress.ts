import type { CallContext } from "../../../base/call-context.ts";
import { QuireError, toQuireError } from "../../../base/errors.ts";
import type { TransactionId } from "../../../base/transaction-id.ts";
import type {
  Held,
  JobsProgress,
  OffsetProgress,
  TransactionRequest,
} from "../../../core/broker/transactions/transactions-port.ts";
import type { GroupInfo } from "../../../core/cluster/group-info.ts";
import { groupNotEmpty } from "../../../core/cluster/metadata/group-change.ts";
import type { TopicPartition } from "../../../core/cluster/view.ts";
import { changeGroup } from "../change-group.ts";
import { newestGroup } from "../newest-group.ts";
import type { Routing } from "../routing.ts";
import { isMissing } from "../topic-lookup.ts";
import { checkReady, findTopic } from "../topics.ts";
import { askLeader, askLeaders } from "./ask-leaders.ts";

export interface Progress {
  readonly offsets: readonly (OffsetProgress & TopicPartition)[];
  readonly jobs: readonly (JobsProgress & { readonly partition: number })[];
}

type Hold = TransactionRequest<"hold-offset" | "hold-jobs">;

/** A group without members counts as used again at this interval, so that it does not expire. */
const REFRESH_MS = 600_000;

/** Adds offsets and jobs to a transaction. Returns one outcome for each, the offsets first. */
export async function addProgress(
  routing: Routing,
  id: TransactionId,
  progress: Progress,
  context: CallContext,
): Promise<(Held | QuireError)[]> {
  const outcomes = await holdAll(routing, id, progress, context);
  // The generation of an offset without a member comes from the cluster view, which may lack a reset or a deletion of
  // the group.
  const outdated = new Set(
    progress.offsets
      .filter(({ memberId }, at) => memberId === "" && isOutdated(outcomes[at]))
      .map(({ group }) => group),
  );
  for (const name of outdated) {
    // All offsets of the group are added again, because a leader that is behind too has accepted the old generation.
    const places = progress.offsets.flatMap(({ group, memberId }, at) => (group === name && memberId === "" ? at : []));
    const offsets = places.map((at) => progress.offsets[at] as Progress["offsets"][number]);
    const newest = await newestGroup(routing, name, context).catch(toQuireError);
    const again =
      newest instanceof QuireError
        ? offsets.map(() => newest)
        : await holdAll(routing, id, { offsets, jobs: [] }, context);
    for (const [i, at] of places.entries()) outcomes[at] = again[i] as Held | QuireError;
  }
  return outcomes;
}

const isOutdated = (outcome: unknown): boolean =>
  outcome instanceof QuireError && (outcome.reason === "STALE_GENERATION" || outcome.reason === "GROUP_NOT_FOUND");

async function holdAll(
  routing: Routing,
  id: TransactionId,
  { offsets, jobs }: Progress,
  context: CallContext,
): Promise<(Held | QuireError)[]> {
  const holds = [
    ...(await holdsOfOffsets(routing, id, offsets, context)),
    ...jobs.map((item) => holdOfJobs(routing, id, item)),
  ];
  const asked = holds.filter((hold): hold is Hold => !(hold instanceof QuireError));
  const answers = askLeaders<Hold["kind"]>(routing, asked, context).map(async (answer, at) => {
    const first = await answer;
    const hold = asked[at] as Hold;
    return first instanceof QuireError && mayBeLag(hold, first)
      ? await askLeader<Hold["kind"]>(routing, hold, context).catch(toQuireError)
      : first;
  });
  const outcomes = (await Promise.all(answers)).values();
  return holds.map((hold) => (hold instanceof QuireError ? hold : (outcomes.next().value as Held | QuireError)));
}

/**
 * Whether a refusal may come from the cluster view of this broker or of the leader, or from a leader that is just
 * beginning.
 */
function mayBeLag({ kind }: Hold, refusal: QuireError): boolean {
  // A leader that refuses an offset and names its group has waited already, for the generation or for another
  // transaction.
  if (refusal.reason === "NOT_READY") return kind === "hold-jobs" || refusal.details["group"] === undefined;
  return refusal.retry === "refresh" || isMissing(refusal);
}

/**
 * The offsets without a member get the last generation of their group, because each topic that is new to the group
 * begins another one.
 */
async function holdsOfOffsets(
  routing: Routing,
  { producerId, epoch }: TransactionId,
  offsets: Progress["offsets"],
  context: CallContext,
): Promise<(Hold | QuireError)[]> {
  const generations = new Map<string, number>();
  const refusals = new Map<OffsetProgress, QuireError>();
  const catchUps = new Map<string, Promise<unknown>>();
  // One after the other, because several offsets may create the same group.
  for (const item of offsets.filter(({ memberId }) => memberId === "")) {
    const generation = await generationWithoutMember(routing, item, catchUps, context).catch(toQuireError);
    if (generation instanceof QuireError) refusals.set(item, generation);
    else generations.set(item.group, generation);
  }
  return offsets.map((item) => {
    const generation = item.memberId === "" ? (generations.get(item.group) as number) : item.generation;
    return refusals.get(item) ?? { kind: "hold-offset", producerId, epoch, ...item, generation };
  });
}

function holdOfJobs(
  { queues }: Routing,
  { producerId, epoch }: TransactionId,
  jobs: Progress["jobs"][number],
): Hold | QuireError {
  try {
    return { kind: "hold-jobs", producerId, epoch, topic: queues.queue(jobs.group).info.topic, ...jobs };
  } catch (thrown) {
    return toQuireError(thrown);
  }
}

/**
 * Returns the generation in which a program commits offsets without joining the group. Creates the group if necessary.
 *
 * @param catchUps by group, so that a request asks the controller once for all of its offsets
 * @throws QuireError GROUP_NOT_EMPTY
 */
async function generationWithoutMember(
  routing: Routing,
  { group: name, topic }: Progress["offsets"][number],
  catchUps: Map<string, Promise<unknown>>,
  context: CallContext,
): Promise<number> {
  checkReady(routing.view);
  await findTopic(routing, topic, context);
  const known = routing.groups.group(name);
  if (known !== undefined && isUsable(known, topic, routing.time.now().earliestMs)) return known.generation;
  await catchUps.getOrInsertComputed(name, () => newestGroup(routing, name, context));
  const before = routing.groups.group(name);
  if (before !== undefined && before.members.size > 0) throw groupNotEmpty(name, before.members.size);
  if (before !== undefined && isUsable(before, topic, routing.time.now().earliestMs)) return before.generation;
  return (await changeGroup(routing, { name, before }, { topics: [topic], newGeneration: true }, context)).generation;
}

const isUsable = (
  { members, generation, begunAfter, topics, emptySinceMs }: GroupInfo,
  topic: string,
  nowMs: number,
): boolean =>
  members.size === 0 && generation > begunAfter && topics.includes(topic) && emptySinceMs + REFRESH_MS > nowMs;

/** Returns the error for jobs that their lease does not have. */
export const jobsLost = ({ partition, lease }: Progress["jobs"][number], lost: readonly number[]): QuireError =>
  new QuireError(
    "LEASE_LOST",
    `lease ${lease} in partition ${partition} does not have ${lost.length} of the jobs, ` +
      `for example that at offset ${lost[0]}; they are settled, or run elsewhere`,
    { details: { partition, offset: lost[0] ?? 0 } },
  );
