import assert from "node:assert/strict";
import { Machine } from "../../../src/testing/kernel/machine.ts";
import { openServerStream } from "../../../src/wire/call.ts";
import type { FollowRequest } from "../../../src/wire/generated/messages.ts";
import type { FollowResponse } from "../../../src/wire/messages/follow-response.ts";
import type { Init } from "../../../src/wire/messages/messages.ts";
import { fetchService } from "../../../src/wire/services.ts";
import { fromGrpcError } from "../../../src/wire/status.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import type { Scenario } from "./scenario.ts";

const RETRY_MS = 200;

/**
 * A program with generated stubs, as the manual describes it. After UNAVAILABLE, its load balancer gives it the next
 * broker.
 */
export class FollowProgram {
  readonly records: { readonly partition: number; readonly offset: number; readonly value: unknown }[] = [];
  readonly offsets: Record<number, number> = {};
  topicId = "";
  streams = 0;
  /** The reason of the error that a retry does not help against. */
  refusal: string | undefined;

  constructor(scenario: Scenario, first: SimBroker, request: Init<FollowRequest> = {}, name = "program") {
    const process = new Machine({ world: scenario.world, name }).start();
    const { dial } = scenario.network.portsOf(process);
    const { brokers } = scenario;
    const open = (): void => {
      const broker = brokers[(brokers.indexOf(first) + this.streams++) % brokers.length] as SimBroker;
      const channel = dial(broker.address, {});
      const call = openServerStream(channel, fetchService.Follow, {
        topic: "jobs",
        ...request,
        offsets: this.offsets,
        topicId: this.topicId,
      });
      call.on("data", (response: FollowResponse) => this.#receive(response));
      call.on("error", (thrown: unknown) => {
        const error = fromGrpcError(thrown);
        channel.close();
        if (error.status === "UNAVAILABLE") process.clock.after(RETRY_MS, open);
        else this.refusal = error.reason;
      });
    };
    process.clock.after(0, open);
  }

  get values(): unknown[] {
    return this.records.map(({ value }) => value);
  }

  #receive({ records, offsets, topicId }: FollowResponse): void {
    for (const { partition, offset, value } of records) {
      assert.ok(offset < (offsets[partition] ?? 0), "a response has the offset after its records");
      this.records.push({ partition, offset, value: JSON.parse(String(value)) });
    }
    Object.assign(this.offsets, offsets);
    this.topicId = topicId;
  }
}
