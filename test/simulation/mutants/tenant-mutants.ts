import { leftTo, type Mutant, mutantsOf } from "./mutant.ts";

const mutant = mutantsOf("queues");
const inPart = (name: string, part: string, find: string, replace: string): Mutant =>
  mutant(name, [`core/broker/queues/tenants/tenant-${part}.ts`, find, replace]);

const SCENARIOS = "test/simulation/scenarios/tenant-limits.slow.test.ts";
const GATE = "test/core/broker/queues/tenants/tenant-gate.slow.test.ts";
const ALLOCATOR = "test/core/broker/queues/tenants/tenant-allocator.test.ts";
const WAITLISTS = "test/core/broker/queues/tenants/tenant-waitlists.test.ts";

export const tenantMutants: readonly Mutant[] = [
  leftTo(SCENARIOS, inPart("a new leader forgets the running jobs of tenants", "gate", "jobs.tenants ?? []", "[]")),
  leftTo(SCENARIOS, inPart("a slow rate is forgotten at a restart", "steps", "> BURST_MS", "< 0")),
  leftTo(
    SCENARIOS,
    inPart(
      "a new allocator learns no pause",
      "gate",
      "timed.forEach(add)",
      "timed.filter((id) => !this.#state.timesOf(id).resumeMs).forEach(add)",
    ),
  ),
  leftTo(
    SCENARIOS,
    inPart("a pause leaves other partitions their permits", "allocator", "if (pauseMs > 0)", "if (false)"),
  ),
  leftTo(
    SCENARIOS,
    mutant("a worker begins the fetched jobs of a paused tenant", [
      "client/queue/held-jobs.ts",
      "if (!isKnown)",
      "if (false)",
    ]),
  ),
  leftTo(SCENARIOS, inPart("a low priority keeps its tenant's permit", "allocator", "if (isUrgent &&", "if (false &&")),
  leftTo(
    SCENARIOS,
    inPart("new jobs of a full partition keep the permits", "gate", "this.#waitlists.isTriedOnly === isFull", "true"),
  ),
  leftTo(
    ALLOCATOR,
    inPart("a new allocator does not wait for all partitions", "allocator", "if (!this.#isOpen)", "if (false)"),
  ),
  leftTo(
    ALLOCATOR,
    inPart(
      "a former leader's permits are free at once",
      "allocator",
      "?.isComplete !== false",
      "?.isComplete !== null",
    ),
  ),
  leftTo(
    ALLOCATOR,
    inPart("a repeated report counts twice", "allocator", "if (report.sequence === account.sequence)", "if (false)"),
  ),
  leftTo(GATE, inPart("tenants with one hash share their limits", "id", "check * 2 ** 32", "0")),
  leftTo(GATE, inPart("a released job uses up its tenant's start", "gate", "Count.starts, -1", "Count.starts, 0")),
  leftTo(WAITLISTS, inPart("a limited tenant fills the look-ahead", "waitlists", "if (isLong &&", "if (false &&")),
];
