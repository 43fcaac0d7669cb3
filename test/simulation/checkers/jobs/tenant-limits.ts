import type { QueueOptions } from "../../../../src/client/index.ts";
import { GroupLimits } from "../queues/group-limits.ts";
import type { Problem } from "../violation.ts";
import type { JobStory } from "./job-story.ts";

type Groups = readonly { readonly name: string; readonly settings: QueueOptions }[];

const tenantOf = ({ job: { options }, group }: JobStory): string =>
  `tenant "${options.tenant ?? options.key ?? ""}" in ${group}`;

/** Checks the committed leases of each tenant like those of a group with the tenant's limits. */
export class TenantLimits {
  readonly #groups: Groups;
  readonly #stories: readonly JobStory[];
  readonly #report: (tenant: string, problem: Problem | undefined) => void;
  readonly #tenants = new Map<string, { readonly limits: GroupLimits; readonly partitions: Set<number> }>();

  constructor(groups: Groups, stories: readonly JobStory[], report: (subject: string, problem: Problem) => void) {
    this.#groups = groups;
    this.#stories = stories;
    this.#report = (tenant, problem) =>
      problem && report(tenant, { ...problem, invariant: problem.invariant.replace("group", "tenant") });
  }

  leased(story: JobStory, proposedMs: number): void {
    this.#report(tenantOf(story), this.#limitsOf(story).granted(story.partition, 1, proposedMs));
  }

  released(story: JobStory, proposedMs: number): void {
    this.#limitsOf(story).returned(1, proposedMs);
  }

  checkAtEnd(): void {
    for (const [tenant, { limits }] of this.#tenants) this.#report(tenant, limits.rateProblem());
  }

  #limitsOf(story: JobStory): GroupLimits {
    const tenant = tenantOf(story);
    const {
      concurrency = 0,
      rate = 0,
      ratePeriodMs = 1_000,
    } = this.#groups.find(({ name }) => name === story.group)?.settings.tenantLimits ?? {};
    const {
      limits = new GroupLimits({ concurrencyMax: concurrency, rateMax: rate, ratePeriodMs }),
      partitions = new Set<number>(),
    } = this.#tenants.get(tenant) ?? {};
    const running = (): number =>
      this.#stories.filter(
        (each) => each.stage === "running" && each.partition === story.partition && tenantOf(each) === tenant,
      ).length;
    if (!partitions.has(story.partition)) limits.addPartition(story.partition, running);
    this.#tenants.set(tenant, { limits, partitions: partitions.add(story.partition) });
    return limits;
  }
}
