import assert from "node:assert/strict";
import type { Flow, FlowResult, JobPlace, SendResult } from "../../../../../src/client/index.ts";
import type { ModelJob } from "./job-model.ts";
import { HOUR_MS, type JobSpec, type JobSpecs } from "./job-spec.ts";
import type { ModelRun } from "./model-run.ts";

type Operation = () => Promise<void> | void;

/** Does the same to the cluster and to the model, and compares the answers. */
export class RandomOperations {
  readonly #run: ModelRun;
  readonly #specs: JobSpecs;

  constructor(run: ModelRun, specs: JobSpecs) {
    this.#run = run;
    this.#specs = specs;
  }

  async doOne(): Promise<void> {
    const { jobs } = this.#run.model;
    const at = (stage: string): ModelJob[] => jobs.filter((job) => job.stage === stage);
    const onOne = (
      weight: number,
      among: ModelJob[],
      operate: (job: ModelJob) => ReturnType<Operation>,
    ): [number, Operation] => [among.length > 0 ? weight : 0, () => operate(this.#specs.oneOf(...among))];
    const kept = jobs.filter(({ group }) => group.spec.keepsFinished);
    const weighted: [number, Operation][] = [
      [8, () => this.send(this.#specs.job())],
      [4, () => this.sendFlow(this.#specs.flow())],
      [2, () => this.#transact()],
      [3, () => this.advance()],
      [1, () => this.#failOver()],
      [this.#run.model.groups.some(({ isPaused }) => isPaused) ? 4 : 1, () => this.#pauseOrResume()],
      onOne(20, at("running"), (job) => this.#end(job)),
      onOne(3, jobs.slice(-30), (job) => this.cancel(job)),
      onOne(4, [...at("waiting"), ...jobs.slice(-1)], (job) =>
        this.reschedule(job, this.#specs.oneOf(0, this.#specs.delayMs())),
      ),
      onOne(5, at("dead"), (job) =>
        this.resolve(job, this.#specs.oneOf("retryDead", "retryDead", "retryDead", "discardDead")),
      ),
      onOne(2, kept, (job) => this.#run.awaitResult(job)),
    ];
    await this.#specs.oneOf(
      ...weighted.flatMap(([weight, operation], kind) =>
        Array.from({ length: weight * this.#specs.scaleOf(`operation ${kind}`) }, () => operation),
      ),
    )();
  }

  /** Brings the jobs one step closer to their end. Returns false if all have ended. */
  async finishSome(): Promise<boolean> {
    const { jobs, groups, nowMs } = this.#run.model;
    const running = jobs.filter(({ stage }) => stage === "running");
    const dead = jobs.find(({ stage }) => stage === "dead");
    const distant = jobs.find(({ stage, dueMs }) => stage === "waiting" && dueMs > nowMs + 2 * HOUR_MS);
    const cancelled = running.find(({ isCancelled }) => isCancelled);
    if (groups.some(({ isPaused }) => isPaused)) await this.#pauseOrResume();
    else if (running.length > 0) for (const job of cancelled ? [cancelled] : running) this.#run.end(job, "succeed");
    else if (dead !== undefined) await this.resolve(dead, "discardDead");
    else if (distant !== undefined) await this.reschedule(distant, 0);
    else if (jobs.some(({ isUnfinished }) => isUnfinished)) await this.advance();
    else return false;
    return true;
  }

  async send(spec: JobSpec): Promise<void> {
    this.#run.note(`send ${JSON.stringify(spec)}`);
    this.#sent(spec, await this.#run.quire.topic(spec.topic).send(valueFor(spec), this.#optionsOf(spec)));
  }

  async #transact(): Promise<void> {
    const { quire } = this.#run;
    const specs = [this.#specs.job(), this.#specs.job(), this.#specs.job()];
    this.#run.note(`send in a transaction ${JSON.stringify(specs)}`);
    const { records } = await quire.transaction((tx) => {
      for (const spec of specs) tx.send(quire.topic(spec.topic), valueFor(spec), this.#optionsOf(spec));
    });
    for (const [at, spec] of specs.entries()) this.#sent(spec, records[at] as SendResult);
  }

  #sent(spec: JobSpec, result: SendResult): void {
    const { model, places } = this.#run;
    const isDuplicate = model.isDuplicate(spec);
    assert.equal(
      result.duplicateOf !== undefined,
      isDuplicate,
      `${spec.name} is ${isDuplicate ? "a" : "no"} duplicate`,
    );
    places.set(spec, result);
    if (!isDuplicate) model.send(spec);
  }

  async sendFlow(root: JobSpec): Promise<void> {
    const { quire, model, places } = this.#run;
    const flowOf = (spec: JobSpec): Flow => ({
      ...{ topic: quire.topic(spec.topic), group: spec.group, value: valueFor(spec) },
      ...this.#optionsOf(spec),
      children: spec.children?.map(flowOf) ?? [],
    });
    const place = (spec: JobSpec, result: FlowResult): void => {
      places.set(spec, result);
      for (const [at, child] of spec.children?.entries() ?? []) place(child, result.children[at] as FlowResult);
    };
    this.#run.note(`send the flow ${JSON.stringify(root)}`);
    if (model.hasTakenId(root))
      return await assert.rejects(quire.sendFlow(flowOf(root)), { reason: "JOB_ALREADY_EXISTS" });
    place(root, await quire.sendFlow(flowOf(root)));
    model.send(root);
  }

  #optionsOf({ options, expiryMs }: JobSpec) {
    return { ...options, ...(expiryMs !== undefined && { expiresAt: new Date(this.#run.model.nowMs + expiryMs) }) };
  }

  #end(job: ModelJob): void {
    const { tenantConcurrency, tenantIntervalMs } = job.group.spec;
    const pauseTenantMs = tenantConcurrency + tenantIntervalMs > 0 ? this.#specs.oneOf(0, 0, 0, 0, 0, HOUR_MS / 2) : 0;
    this.#run.end(
      job,
      this.#specs.oneOf("succeed", "succeed", "succeed", "throw", "throw", "postpone", "reject"),
      pauseTenantMs,
    );
  }

  async cancel(job: ModelJob): Promise<void> {
    this.#run.note(`cancel ${job.name}`);
    assert.equal(await this.#run.queueOf(job.group).cancel(this.#referenceTo(job)), this.#run.model.cancel(job));
  }

  async reschedule(job: ModelJob, delayMs: number): Promise<void> {
    const [queue, reference] = [this.#run.queueOf(job.group), this.#referenceTo(job)];
    this.#run.note(`reschedule ${job.name} by ${delayMs} ms`);
    assert.equal(
      await (delayMs === 0 ? queue.promote(reference) : queue.reschedule(reference, { delayMs })),
      this.#run.model.reschedule(job, delayMs),
    );
  }

  async resolve(job: ModelJob, how: "retryDead" | "discardDead"): Promise<void> {
    this.#run.note(`${how} ${job.name}`);
    assert.equal(await this.#run.queueOf(job.group)[how]([this.#run.placeOf(job)]), 1);
    this.#run.model[how](job);
  }

  #referenceTo(job: ModelJob): string | JobPlace {
    return this.#run.model.idOf(job) ?? this.#run.placeOf(job);
  }

  async #pauseOrResume(): Promise<void> {
    const { groups } = this.#run.model;
    const group = groups.find(({ isPaused }) => isPaused) ?? this.#specs.oneOf(...groups);
    const how = group.isPaused ? "resume" : "pause";
    this.#run.note(`${how} ${group.spec.name}`);
    await this.#run.queueOf(group)[how]();
    group.isPaused = !group.isPaused;
  }

  /** The calendar does not stop for an expiry, so the test does. */
  async advance(): Promise<void> {
    const { cluster, model } = this.#run;
    this.#run.note("advance by an hour");
    for (const endMs = model.nowMs + HOUR_MS; model.nowMs < endMs; await this.#run.agree()) {
      const expiriesMs = model.jobs.filter(({ stage }) => stage === "waiting").map(({ expiresMs }) => expiresMs);
      await cluster.clock.advance(Math.min(endMs, ...expiriesMs) - model.nowMs);
    }
  }

  async #failOver(): Promise<void> {
    const { cluster, quire, model } = this.#run;
    const { leader = 1 } = this.#specs.oneOf(
      ...(await quire.topic(this.#specs.oneOf(...model.groups).spec.topic).partitions()),
    );
    this.#run.note(`kill and restart broker ${leader}`);
    cluster.kill(leader);
    await cluster.clock.advance(0);
    cluster.restart(leader);
    this.#run.forgetLookups();
  }
}

const valueFor = ({ name, isInvalid }: JobSpec) => ({ name, isInvalid });
