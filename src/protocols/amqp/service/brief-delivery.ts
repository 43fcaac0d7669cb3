import { assert } from "../../../base/assert.ts";
import type { AmqpMessage } from "../model/message.ts";
import type { Delivery } from "./amqp-queue.ts";

/** A delivery that holds its message only until it is sent. */
export class BriefDelivery implements Delivery {
  readonly redelivered: boolean;
  #message: AmqpMessage | undefined;

  constructor(message: AmqpMessage, redelivered: boolean) {
    this.#message = message;
    this.redelivered = redelivered;
  }

  get message(): AmqpMessage {
    assert(this.#message !== undefined, "a message is read only before it is sent");
    return this.#message;
  }

  sent(): void {
    this.#message = undefined;
  }
}
