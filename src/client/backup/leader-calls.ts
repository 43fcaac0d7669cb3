import { QuireError, toQuireError } from "../../base/errors.ts";
import { mayRetryRead, retryDelayMs } from "../../base/retry.ts";
import { abortable, pause } from "../../base/waiting.ts";
import { callUnary } from "../../wire/call.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../wire/method.ts";
import type { Connections } from "../connection/connections.ts";
import type { Metadata } from "../connection/metadata.ts";
import { Transfers } from "../connection/transfers.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import type { ClientPorts } from "../shared/client-ports.ts";

interface Place {
  readonly topic: string;
  readonly partition: number;
}

/** @internal */
export interface BackupClient {
  readonly options: ClientOptions;
  readonly ports: ClientPorts;
  readonly metadata: Metadata;
  readonly connections: Connections;
  readonly closing: AbortSignal;
}

/** Makes calls that only the leader of a partition answers, and that can be repeated. @internal */
export class LeaderCalls {
  readonly #client: BackupClient;

  constructor(client: BackupClient) {
    this.#client = client;
  }

  /** Returns the address of the partition's leader, or the empty text. @throws QuireError TOPIC_NOT_FOUND */
  async leaderOf({ topic, partition }: Place): Promise<string> {
    const { metadata } = this.#client;
    await metadata.topic(topic, {}, partition);
    return metadata.cache.leader(topic, partition)?.address ?? "";
  }

  /** Makes one attempt. */
  async once<Request, Response>(
    at: Place,
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
    timeoutMs = this.#client.options.requestTimeoutMs,
  ): Promise<Response> {
    const { options, ports, metadata, connections, closing } = this.#client;
    const address = await this.leaderOf(at);
    if (address === "")
      throw new QuireError(
        "LEADER_UNKNOWN",
        `${at.topic}/${at.partition} has no leader; try again when more brokers are up`,
      );
    try {
      return await connections.waits.attempt({ address, needsReadyBroker: true }, closing, async (signal) => {
        const channel = await abortable(connections.ready(address, "read", options.requestTimeoutMs), signal);
        return await callUnary(channel, method, request, { deadline: ports.clock.wallMs() + timeoutMs, signal });
      });
    } catch (thrown) {
      const { reason, details } = toQuireError(thrown);
      if (reason === "NOT_LEADER") {
        const leader = {
          nodeId: Number(details["leaderNodeId"]),
          address: String(details["leaderAddress"]),
          term: Number(details["term"]),
          topicId: "",
        };
        metadata.hint(String(details["topic"]), Number(details["partition"]), leader);
      } else if (reason === "BROKER_UNREACHABLE") metadata.searchLeader();
      throw thrown;
    }
  }

  /** Repeats a call with records or a page of jobs, and adapts it to slow links and quotas. */
  transfer<Request, Response>(
    at: Place,
    method: UnaryMethod<Request, Response>,
    request: Init<Request>,
  ): Promise<Response> {
    const { options, ports, metadata, closing } = this.#client;
    return Transfers.of(metadata, ports.clock).run(
      { ...at, hasRecords: true, usualMs: options.requestTimeoutMs },
      { signal: closing },
      ({ timeoutMs }) => this.repeat(() => this.once(at, method, request, timeoutMs)),
    );
  }

  /**
   * Repeats `attempt` until `deliveryTimeoutMs` after its first failure, unless the error shows that a retry cannot
   * help.
   */
  async repeat<Result>(attempt: () => Promise<Result>): Promise<Result> {
    const { options, ports, closing } = this.#client;
    let deadlineMs: number | undefined;
    for (let failures = 1; ; failures++) {
      try {
        return await attempt();
      } catch (thrown) {
        deadlineMs ??= ports.clock.monotonicMs() + options.deliveryTimeoutMs;
        if (
          !(thrown instanceof QuireError) ||
          !mayRetryRead(thrown) ||
          closing.aborted ||
          ports.clock.monotonicMs() >= deadlineMs
        )
          throw thrown;
        await pause(ports.clock, retryDelayMs(failures, options, ports.random, thrown), closing);
      }
    }
  }
}
