import { QuireError, toRefusal } from "../../../../base/errors.ts";
import { leaderUnknown } from "../../../../base/refusals.ts";
import { isNewer } from "../../../../core/broker/groups/group-compare.ts";
import type { GroupInfo, GroupVersion } from "../../../../core/cluster/group-info.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import { GroupDraft } from "./group-draft.ts";
import { groupLimits } from "./group-limits.ts";
import { bytesOfRequest, type GroupAnswer, type GroupRequest } from "./group-request.ts";
import { GroupTimes } from "./group-times.ts";
import { GROUP_PROTOCOL, isRemotingGroup } from "./members.ts";

interface Waiting {
  readonly request: GroupRequest;
  readonly bytes: number;
  readonly settle: (outcome: GroupAnswer | QuireError) => void;
}

/** The group as this coordinator has last written it. The times are valid only while nobody else has written since. */
interface Tenure {
  readonly group: GroupInfo;
  readonly times: GroupTimes;
}

/**
 * Answers the requests of one group at the controller, one batch at a time. The requests that arrive meanwhile share
 * the next change of the metadata.
 */
export class CoordinatedGroup {
  readonly #name: string;
  readonly #routing: Routing;
  readonly #waiting: Waiting[] = [];
  #waitingBytes = 0;
  #isRunning = false;
  #tenure: Tenure | undefined;
  #mustRestart = false;
  /** No session or lock ends before this time. */
  #dueMs = 0;

  constructor(name: string, routing: Routing) {
    this.#name = name;
    this.#routing = routing;
  }

  get isIdle(): boolean {
    return !this.#isRunning;
  }

  /** @throws QuireError INCONSISTENT_GROUP, GROUP_KIND_MISMATCH, QUOTA_EXCEEDED, THROTTLED; NOT_READY to be repeated */
  async ask(request: GroupRequest): Promise<GroupAnswer> {
    if (this.#waitingBytes > groupLimits.waitingBytes) throw tooManyRequests(this.#name);
    const outcome = await new Promise<GroupAnswer | QuireError>((settle) => this.#enqueue(request, settle));
    if (outcome instanceof QuireError) throw outcome;
    return outcome;
  }

  /** Restarts the timeouts of all members and locks, because this broker may have missed heartbeats and renewals. */
  restart(): void {
    this.#mustRestart = true;
  }

  /** Takes the group over, or ends the sessions and locks that are due. Returns whether there is such work. */
  expire(): boolean {
    const tenure = this.#isRunning ? this.#tenure : this.#checkTenure();
    const nowMs = this.#routing.clock.monotonicMs();
    if (tenure !== undefined && this.#dueMs <= nowMs) this.#dueMs = tenure.times.nextEndMs(tenure.group);
    if (tenure !== undefined && this.#dueMs > nowMs) return false;
    if (this.#waiting.some(({ request }) => request.type === "expire")) return false;
    // The next check repeats a failed attempt.
    this.#enqueue({ type: "expire" }, () => {});
    return true;
  }

  #enqueue(request: GroupRequest, settle: Waiting["settle"]): void {
    const bytes = bytesOfRequest(request);
    this.#waiting.push({ request, bytes, settle });
    this.#waitingBytes += bytes;
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      const batch = this.#takeBatch();
      const requests = batch.map(({ request }) => request);
      let outcomes = await this.#step(requests, undefined).catch(toRefusal);
      // New members that find no room must not hold up renewals and departures.
      if (outcomes instanceof QuireError && outcomes.reason === "QUOTA_EXCEEDED")
        outcomes = await this.#step(requests, outcomes).catch(toRefusal);
      for (const [at, { settle }] of batch.entries())
        settle(outcomes instanceof QuireError ? repeatable(outcomes) : (outcomes[at] as GroupAnswer | QuireError));
    }
    this.#isRunning = false;
  }

  #takeBatch(): Waiting[] {
    let count = 0;
    let total = 0;
    for (const { bytes } of this.#waiting) {
      if (count > 0 && total + bytes > groupLimits.changeBytes) break;
      count += 1;
      total += bytes;
    }
    this.#waitingBytes -= total;
    return this.#waiting.splice(0, count);
  }

  async #step(requests: readonly GroupRequest[], full: QuireError | undefined): Promise<(GroupAnswer | QuireError)[]> {
    const { view, groups, groupsAdmin, clock, time } = this.#routing;
    if (view.controller !== view.self || !view.ready) throw leaderUnknown(view.self, "the cluster's metadata");
    const tenure = this.#checkTenure();
    const before = tenure?.group ?? groups.group(this.#name);
    const nowMs = clock.monotonicMs();
    const draft = new GroupDraft({
      group: before,
      times: tenure?.times ?? new GroupTimes(nowMs),
      nowMs,
      idOf: (queue) => view.partition(queue)?.replicaSetId,
      full,
    });
    const decisions = requests.map((request) => draft.decide(request));
    // A takeover writes even if nothing changes. The new version keeps the former coordinator from renewing locks.
    const isTakeover = tenure === undefined && isRemotingGroup(before) && before.members.size > 0;
    let version: GroupVersion;
    if (!draft.hasChanges && !isTakeover) version = await this.#confirm(before);
    else {
      const group = await groupsAdmin.changeGroup(
        {
          group: this.#name,
          version: before?.version ?? 0,
          coordinator: view.self,
          strategy: before?.strategy ?? "uniform",
          nowMs: time.now().latestMs,
          protocol: GROUP_PROTOCOL,
          ...(before?.filter !== undefined && { filter: null }),
          ...draft.change(),
        },
        before,
      );
      // The times start after the commit, because the former coordinator could renew locks until then.
      this.#tenure = { group, times: tenure?.times ?? new GroupTimes(clock.monotonicMs()) };
      version = { name: group.name, begunAfter: group.begunAfter, version: group.version };
    }
    this.#tenure?.times.add(draft.sessions, draft.leases);
    this.#dueMs = 0;
    return decisions.map((locked) => (locked instanceof QuireError ? locked : { version, locked }));
  }

  /** Ends the tenure if the group has a change that this coordinator does not know as its own. */
  #checkTenure(): Tenure | undefined {
    const { groups } = this.#routing;
    if (this.#mustRestart || isNewer(groups.group(this.#name), this.#tenure?.group, groups.newestGeneration))
      this.#tenure = undefined;
    this.#mustRestart = false;
    return this.#tenure;
  }

  /** Asks a quorum whether the group is still the one on which the answers are based. */
  async #confirm(group: GroupInfo | undefined): Promise<GroupVersion> {
    const newest = await this.#routing.operationsAdmin.newestGroupVersion(this.#name);
    if (newest.version === (group?.version ?? 0) && (group === undefined || newest.begunAfter === group.begunAfter))
      return newest;
    throw new QuireError("CONFLICT", `group ${this.#name} was changed at the same time`);
  }
}

/** The forwarder repeats a request after NOT_READY, also at the next controller. */
const repeatable = (error: QuireError): QuireError =>
  error.retry === "never" || error.reason === "QUOTA_EXCEEDED"
    ? error
    : new QuireError("NOT_READY", error.message, { retryAfterMs: 100, cause: error });

const tooManyRequests = (group: string): QuireError =>
  new QuireError("THROTTLED", `too many requests of group ${group} wait for its coordinator; try again in a moment`, {
    retryAfterMs: 1_000,
  });
