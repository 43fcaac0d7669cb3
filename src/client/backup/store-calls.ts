import { pause } from "../../base/waiting.ts";
import type { AttachTopicRequest, AttachTopicResponse, DescribeStoreResponse } from "../../wire/generated/messages.ts";
import type { Init } from "../../wire/messages/messages.ts";
import type { UnaryMethod } from "../../wire/method.ts";
import { operationsService } from "../../wire/services.ts";
import { type BackupClient, LeaderCalls } from "./leader-calls.ts";

const GLANCE_MS = 10_000;

/** The calls for `quire restore --attach`. All can be repeated. @internal */
export class StoreCalls {
  readonly #client: BackupClient;

  constructor(client: BackupClient) {
    this.#client = client;
  }

  async describe(afterTopicId = ""): Promise<DescribeStoreResponse> {
    const page = await this.#call(operationsService.DescribeStore, { afterTopicId });
    if (!page.hasMore) return page;
    const rest = await this.describe(page.topics.at(-1)?.topicId);
    return { ...rest, topics: [...page.topics, ...rest.topics] };
  }

  /** Returns the first page, without waiting for a store that fails. */
  glance(): Promise<DescribeStoreResponse> {
    return this.#client.metadata.calls.call(operationsService.DescribeStore, {}, { timeoutMs: GLANCE_MS });
  }

  /** Resolves when the former owner has stopped writing. */
  async takeOver(): Promise<void> {
    const { waitMs } = await this.#call(operationsService.TakeOverStore, {});
    const { ports, closing } = this.#client;
    await pause(ports.clock, waitMs, closing);
  }

  attach(request: Init<AttachTopicRequest>): Promise<AttachTopicResponse> {
    return this.#call(operationsService.AttachTopic, request);
  }

  #call<Request, Response>(method: UnaryMethod<Request, Response>, request: Init<Request>): Promise<Response> {
    const { metadata, options } = this.#client;
    return new LeaderCalls(this.#client).repeat(() =>
      metadata.calls.call(method, request, { timeoutMs: options.adminTimeoutMs }),
    );
  }
}
