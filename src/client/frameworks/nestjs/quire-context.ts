import { BaseRpcContext } from "@nestjs/microservices";
import type { Job, RequestContext } from "../../index.ts";

/** What `@Ctx()` passes to a handler. */
export class QuireContext extends BaseRpcContext<[pattern: string, delivery: Job<unknown> | RequestContext]> {
  /** Returns the pattern of the handler. An object is returned as JSON. */
  getPattern(): string {
    return this.args[0];
  }

  getKey(): string | undefined {
    return this.args[1].key;
  }

  /** Returns the first header with this name, as text. */
  getHeader(name: string): string | undefined {
    return this.args[1].headers.find(({ key }) => key === name)?.value.toString();
  }

  /** Returns the number of this attempt, from 1. */
  getAttempt(): number {
    return this.args[1].attempt;
  }

  /**
   * Returns the signal that is aborted when the handler should end, for example because the requester has unsubscribed.
   */
  getSignal(): AbortSignal {
    return this.args[1].signal;
  }

  /**
   * Returns the job of an `@EventPattern` handler, with `retryAfter`, `deadLetter` and `progress`. Undefined in a
   * `@MessagePattern` handler.
   */
  getJob(): Job<unknown> | undefined {
    return "expectsReply" in this.args[1] ? undefined : this.args[1];
  }
}
