import { assert } from "../../../base/assert.ts";
import { fastClientFlags } from "../../../base/heap/buffer-flags.ts";
import { packageFile } from "../../../base/package-file.ts";
import type { Job, LoadCalls, WorkerReport } from "./worker-messages.ts";
import { WorkerProcess } from "./worker-process.ts";

const PROGRAM = packageFile("dist/package/worker-program.js");

/** Starts a process that produces or consumes, and receives its reports. */
export class LoadWorker {
  readonly name: string;
  readonly kind: Job["kind"];
  readonly #process: WorkerProcess<LoadCalls, WorkerReport>;
  readonly #onReport: (report: WorkerReport) => void;
  readonly #ready: Promise<void>;
  /**
   * Resolves with the last report when a producer has no more records in flight, or when a consumer has stopped.
   * Undefined until `begin` is called.
   */
  #done: Promise<WorkerReport> | undefined;
  #last: WorkerReport | undefined;

  constructor(name: string, job: Job, nodeArguments: readonly string[], onReport: (report: WorkerReport) => void) {
    this.name = name;
    this.kind = job.kind;
    this.#onReport = onReport;
    this.#process = new WorkerProcess({
      name,
      program: PROGRAM,
      nodeArguments: [...fastClientFlags, ...nodeArguments],
      onNotice: (report) => this.#reported(report),
    });
    this.#ready = this.#process.call("open", job);
    this.#ready.catch(() => {});
  }

  get pid(): number {
    return this.#process.pid;
  }

  get last(): WorkerReport | undefined {
    return this.#last;
  }

  /**
   * Resolves when the clients are connected and the start offsets of a consumer are fixed.
   *
   * @throws QuireError if the worker cannot begin
   */
  ready(): Promise<void> {
    return this.#ready;
  }

  begin(): void {
    this.#done = this.#process.call("run").then((report) => this.#reported(report));
    // `report` and `stop` reject with the error of `#done`.
    this.#done.catch(() => {});
  }

  /** @throws QuireError if the worker failed */
  report(): Promise<WorkerReport> {
    const report = this.#process.call("report").then((answer) => this.#reported(answer));
    return Promise.race([report, ...(this.#done === undefined ? [] : [this.#done])]);
  }

  /**
   * Stops a producer immediately, and a consumer when it has read up to the offsets in `ends` or receives no more
   * records. Resolves with the last report, when no records are in flight.
   *
   * @throws QuireError if the worker failed
   */
  stop(ends: Readonly<Record<number, number>> = {}): Promise<WorkerReport> {
    assert(this.#done !== undefined, "the worker has begun");
    // If the process has ended, `#done` rejects with the reason.
    this.#process.call("stop", ends).catch(() => {});
    return this.#done;
  }

  kill(): void {
    this.#process.kill();
  }

  #reported(report: WorkerReport): WorkerReport {
    this.#last = report;
    this.#onReport(report);
    return report;
  }
}
