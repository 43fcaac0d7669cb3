import { startLocalMemberHost } from "../../../../src/client/consume/local-member-host.ts";
import { isUnfinished, jobsOfFlow, nameOf } from "../../checkers/jobs/job-story.ts";
import { SimClient, type SimClientOptions } from "../sim-client.ts";
import { type Ending, type Goal, stillWorking, type Workload } from "../simulated-protocol.ts";
import type { JobsObserver } from "./jobs-observer.ts";
import type { JobsPlan } from "./jobs-plan.ts";
import { awaitResults, type JobsLife, type JobsRun, operateJobs, sendJobs, workOnJobs } from "./jobs-programs.ts";

interface JobsClientsOptions extends Pick<SimClientOptions, "world" | "network" | "brokers" | "connect"> {
  readonly plan: JobsPlan;
  readonly observer: JobsObserver;
}

/** The longest time until a dead client is started again. */
const RESTART_MS_MAX = 2_000;

/** All clients of a run with `--jobs`. */
export class JobsClients implements Workload {
  readonly clients: readonly SimClient[];
  readonly #senders: readonly SimClient[];
  readonly #run: JobsRun;

  constructor({ plan, observer, ...options }: JobsClientsOptions) {
    const { world } = options;
    const run: JobsRun = { plan, observer, sends: [], awaited: new Set(), areFaultsOver: false, isUnscheduled: false };
    const create = (name: string, program: (life: JobsLife) => Promise<void>): SimClient => {
      const random = world.random(`client ${name}`);
      const client: SimClient = new SimClient({
        ...options,
        name,
        startMemberHost: (ports) => startLocalMemberHost(ports),
        work: (life) => {
          life.process.onDeath(
            () => void world.after(random.between(0, RESTART_MS_MAX), "client restart", () => client.start()),
          );
          return program({ ...life, run, random });
        },
      });
      return client;
    };
    const workers = plan.groups.flatMap((group) =>
      group.workers.map((worker, at) => create(`${group.name}-w${at + 1}`, (life) => workOnJobs(life, group, worker))),
    );
    this.#run = run;
    this.#senders = [create("sender1", sendJobs), create("sender2", sendJobs)];
    this.clients = [
      ...this.#senders,
      ...workers,
      create("awaiter", awaitResults),
      create("jobs-operator", operateJobs),
    ];
  }

  get isReady(): boolean {
    return this.#run.observer.haveGroupsBegun;
  }

  faultsEnded(): void {
    this.#run.areFaultsOver = true;
    for (const client of this.#senders) client.end();
    for (const client of this.clients) client.start();
  }

  settle(ending: Ending): Promise<boolean> {
    return ending.reach(this.#goals());
  }

  *#goals(): Iterable<Goal> {
    const run = this.#run;
    const { promises, tenants } = run.observer;
    try {
      yield ["every send is answered", () => stillWorking(this.#senders)];
      yield ["the schedule is removed", () => (run.isUnscheduled ? [] : ["it exists"])];
      const unfinished = (): string[] =>
        promises.stories.flatMap((story) =>
          isUnfinished(story) || story.stage === "dead" ? `${nameOf(story)} is ${story.stage}` : [],
        );
      yield ["all jobs end", unfinished];
      promises.checkAtEnd(run.sends);
      tenants.checkAtEnd();
      // Retention, snapshots and late attempts must not have changed a result.
      for (const job of run.sends.flatMap(jobsOfFlow)) if (job.place !== undefined) run.awaited.add(job);
      yield ["all awaited results arrive", () => [...run.awaited].map(({ name }) => name)];
    } finally {
      for (const { stage, ends } of promises.stories) run.observer.count(ends[0] ?? stage);
      for (const client of this.clients) client.end();
    }
  }
}
