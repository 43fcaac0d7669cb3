import { toQuireError } from "../../../../base/errors.ts";
import { metricsOf } from "../../../../base/metrics/metrics-of.ts";
import type { Counter } from "../../../../base/ports.ts";
import { limitFailureLog, type ReportFailure } from "../../../../wire/tls/failure-log.ts";
import { rocketmqMetrics } from "../../model/rocketmq-metrics.ts";
import { ResponseCode } from "./command.ts";
import type { RemotingEdge } from "./edge.ts";

const CODE_NAMES = new Map<number, string>(Object.entries(ResponseCode).map(([name, code]) => [code, name]));

/** The metrics and the log lines of requests. Any client can cause the lines, so their rate is limited. */
export class Reports {
  readonly #metrics: RemotingEdge["metrics"];
  readonly #counters = new Map<string, Counter[]>();
  readonly #logRefusal: ReportFailure;
  readonly #logFault: ReportFailure;

  constructor({ routing: { clock }, logger, metrics }: RemotingEdge) {
    this.#metrics = metrics;
    this.#logRefusal = limitFailureLog(clock, (fields) => logger.warn(fields, "refused a Remoting request"));
    this.#logFault = limitFailureLog(clock, (fields) =>
      logger.error(fields, "unexpected failure of a Remoting request"),
    );
  }

  count(method: string, code: ResponseCode): void {
    const counters = this.#counters.getOrInsert(method, []);
    counters[code] ??= metricsOf(this.#metrics, rocketmqMetrics).counter("quire_rocketmq_remoting_requests_total", {
      method,
      code: CODE_NAMES.get(code) ?? "",
    });
    counters[code].add();
  }

  /** @param isHidden whether the client's user would not learn of a refusal otherwise */
  log(host: string, method: string, thrown: unknown, isHidden: boolean): void {
    const { reason, message, cause } = toQuireError(thrown);
    if (reason === "INTERNAL") this.#logFault(host, String(cause instanceof Error ? cause.stack : message), { method });
    else if (isHidden && reason !== "CANCELLED" && reason !== "SHUTTING_DOWN")
      this.#logRefusal(host, message, { method });
  }
}
