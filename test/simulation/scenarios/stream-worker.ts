import type { ClientDuplexStream } from "@grpc/grpc-js";
import type { QuireError } from "../../../src/base/errors.ts";
import { openBidi } from "../../../src/wire/call.ts";
import { clientChannelOptions } from "../../../src/wire/channel-options.ts";
import type {
  JobMessage,
  JobResultMessage,
  StreamJobsRequest,
  StreamJobsResponse,
} from "../../../src/wire/generated/messages.ts";
import type { Init } from "../../../src/wire/messages/messages.ts";
import { queueService } from "../../../src/wire/services.ts";
import { fromGrpcError, fromStatus } from "../../../src/wire/status.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { GROUP, type Scenario, type ScenarioClient } from "./scenario.ts";

export interface StreamWorkerOptions {
  readonly maxJobs: number;
  readonly leaseMs?: number;
  /** A worker with an id returns through the next broker when its stream fails, and keeps its jobs. */
  readonly workerId?: string;
  /** Runs a job, which is then done. */
  readonly run?: (value: number) => Promise<void>;
}

export interface JobRun {
  readonly value: number;
  readonly job: JobMessage;
  readonly startMs: number;
  endMs?: number;
}

/** A worker as a program with generated stubs would write it. It knows no leaders, and sends nothing but results. */
export class StreamWorker {
  readonly runs: JobRun[] = [];
  /** "ok", "late" or the reason of the refusal, for each result. */
  readonly verdicts: string[] = [];
  readonly lostTokens: string[] = [];
  readonly cancelledTokens: string[] = [];
  readonly askedBackTokens: string[] = [];
  /** "ok" or the reason, for each stream that has ended. */
  readonly ends: string[] = [];
  /** The highest number of jobs that ran at the same time. */
  runningMax = 0;
  readonly #scenario: Scenario;
  readonly #client: ScenarioClient;
  readonly #options: StreamWorkerOptions;
  /** The jobs without a verdict, with their results. */
  readonly #held = new Map<string, Init<JobResultMessage> | undefined>();
  #call: ClientDuplexStream<Init<StreamJobsRequest>, StreamJobsResponse> | undefined;

  constructor(scenario: Scenario, client: ScenarioClient, through: SimBroker, options: StreamWorkerOptions) {
    this.#scenario = scenario;
    this.#client = client;
    this.#options = options;
    this.#open(through);
  }

  get values(): number[] {
    return this.runs.map(({ value }) => value);
  }

  get isIdle(): boolean {
    return this.#held.size === 0;
  }

  send(request: Init<StreamJobsRequest>): void {
    this.#call?.write(request);
  }

  #open(broker: SimBroker): void {
    const { maxJobs, leaseMs, workerId } = this.#options;
    const { network, brokers } = this.#scenario;
    const call = openBidi(
      network.portsOf(this.#client.process).dial(broker.address, clientChannelOptions),
      queueService.StreamJobs,
    );
    const ended = (error?: QuireError): void => {
      if (this.#call !== call) return;
      this.#call = undefined;
      this.ends.push(error?.reason ?? "ok");
      const next = brokers[(brokers.indexOf(broker) + 1) % brokers.length] as SimBroker;
      if (workerId !== undefined && error?.status === "UNAVAILABLE")
        void this.#scenario.sleep(50).then(() => this.#open(next));
    };
    this.#call = call;
    call.on("data", (response: StreamJobsResponse) => this.#receive(response));
    call.on("error", (thrown: unknown) => ended(fromGrpcError(thrown)));
    call.on("end", () => ended());
    const open = {
      topic: this.#client.topic.name,
      group: GROUP,
      leaseMs,
      workerId,
      heldTokens: [...this.#held.keys()],
    };
    this.send({ open, maxJobs, results: [...this.#held.values()].flatMap((result) => result ?? []) });
  }

  #receive({ jobs, lostTokens, cancelledTokens, askedBackTokens, verdicts }: StreamJobsResponse): void {
    this.lostTokens.push(...lostTokens);
    this.cancelledTokens.push(...cancelledTokens);
    this.askedBackTokens.push(...askedBackTokens);
    for (const { token, late, error } of verdicts) {
      this.#held.delete(token);
      this.verdicts.push(error === null ? (late ? "late" : "ok") : fromStatus(error).reason);
    }
    for (const job of jobs) void this.#run(job);
  }

  async #run(job: JobMessage): Promise<void> {
    const run: JobRun = { value: Number(job.value?.toString()), job, startMs: this.#scenario.world.nowMs };
    this.runs.push(run);
    this.#held.set(job.token, undefined);
    this.runningMax = Math.max(this.runningMax, this.runs.filter(({ endMs }) => endMs === undefined).length);
    await this.#options.run?.(run.value);
    const result = { token: job.token };
    run.endMs = this.#scenario.world.nowMs;
    this.#held.set(job.token, result);
    this.send({ results: [result] });
  }
}
