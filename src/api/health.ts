import { type ServerWritableStream, status } from "@grpc/grpc-js";
import { shuttingDown } from "../server/listener/grpc/call-pipeline.ts";
import type { Handlers } from "../wire/method.ts";
import {
  type HealthCheckResponse,
  type HealthService,
  healthService,
  ServingStatus,
} from "../wire/standard-services.ts";
import { toServiceError } from "../wire/status.ts";
import type { RpcServer } from "../wire/transport.ts";

type Watcher = ServerWritableStream<{ readonly service: string }, HealthCheckResponse>;

/**
 * Shows whether this broker should receive requests. It should not while it recovers, stops, is cut off from the
 * cluster, or is one of a few with a sick disk. Incomplete replicas make no difference: a broker forwards the requests
 * that it cannot answer, and a load balancer that avoided all brokers with incomplete replicas could have none left.
 */
export interface Readiness {
  readonly serving: boolean;
  /** Calls `changed` after each change, until the returned function is called. */
  watch(changed: () => void): () => void;
}

/**
 * Serves `grpc.health.v1`, for each service by name and for the whole broker with an empty name. Reports NOT_SERVING
 * until `follow` is called. The package `grpc-health-check` is not used for this, because it loads a parser for
 * `.proto` files, which delays every start.
 */
export class Health {
  readonly #services: readonly string[];
  readonly #watchers = new Set<Watcher>();
  #unwatch: (() => void) | undefined;
  #isServing = false;

  constructor(server: RpcServer, services: readonly string[]) {
    this.#services = ["", ...services];
    const handlers: Handlers<HealthService> = {
      Check: ({ request: { service } }, callback) => {
        if (this.#services.includes(service)) callback(null, this.#statusOf(service));
        else
          callback({
            code: status.NOT_FOUND,
            details: `there is no service ${service}; use the empty name for the whole broker`,
          });
      },
      Watch: (call) => {
        this.#watchers.add(call);
        call.on("cancelled", () => this.#watchers.delete(call));
        call.write(this.#statusOf(call.request.service));
      },
      List: (_call, callback) =>
        callback(null, { statuses: Object.fromEntries(this.#services.map((name) => [name, this.#statusOf(name)])) }),
    };
    server.addService(healthService, handlers);
  }

  /** Whether the present status is SERVING. */
  get isServing(): boolean {
    return this.#isServing;
  }

  follow(readiness: Readiness): void {
    const update = (): void => {
      if (readiness.serving !== this.#isServing) this.#set(readiness.serving);
    };
    this.#unwatch = readiness.watch(update);
    update();
  }

  /**
   * Reports NOT_SERVING permanently, because this broker stops. Then ends the streams of the watchers, for which the
   * server would otherwise wait.
   */
  drain(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
    this.#set(false);
    for (const call of this.#watchers) call.emit("error", toServiceError(shuttingDown()));
    this.#watchers.clear();
  }

  #set(isServing: boolean): void {
    this.#isServing = isServing;
    for (const call of this.#watchers) {
      const { service } = call.request;
      if (this.#services.includes(service)) call.write(this.#statusOf(service));
    }
  }

  #statusOf(service: string): HealthCheckResponse {
    if (!this.#services.includes(service)) return { status: ServingStatus.serviceUnknown };
    return { status: this.#isServing ? ServingStatus.serving : ServingStatus.notServing };
  }
}
