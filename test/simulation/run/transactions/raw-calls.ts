import { QuireError } from "../../../../src/base/errors.ts";
import type { SimProcess } from "../../../../src/testing/kernel/sim-process.ts";
import type { SimNetwork } from "../../../../src/testing/network/sim-network.ts";
import { callUnary } from "../../../../src/wire/call.ts";
import { RecordsCursor } from "../../../../src/wire/codecs/records-codec.ts";
import type { Init } from "../../../../src/wire/messages/messages.ts";
import type { UnaryMethod } from "../../../../src/wire/method.ts";
import { fetchService } from "../../../../src/wire/services.ts";
import type { ClientContext } from "./client-context.ts";
import { wholeValue } from "./observed-partition.ts";

type Channel = ReturnType<ReturnType<SimNetwork["portsOf"]>["dial"]>;

export interface Fetched {
  readonly records: readonly { readonly partition: number; readonly offset: number; readonly valueBytes: Buffer }[];
  readonly nextOffset: number;
}

const CALL_MS = 2_000;

/**
 * Unary calls through any broker, like those of a program in another language. After a failure, the next call goes to
 * another broker.
 */
export class RawCalls {
  readonly #process: SimProcess;
  readonly #context: ClientContext;
  readonly #dial: () => Channel;
  #channel: Channel | undefined;

  constructor(
    process: SimProcess,
    context: ClientContext,
    { network, brokers }: { readonly network: SimNetwork; readonly brokers: readonly string[] },
  ) {
    const { dial } = network.portsOf(process);
    this.#process = process;
    this.#context = context;
    this.#dial = () => dial(context.random.pick(brokers) ?? "", {});
  }

  /** @throws QuireError */
  async call<Request, Response>(method: UnaryMethod<Request, Response>, request: Init<Request>): Promise<Response> {
    const deadline = this.#process.clock.wallMs() + CALL_MS;
    const channel = this.#channel ?? this.#dial();
    // Each call has a channel for itself, so that closing it disturbs no other call.
    this.#channel = undefined;
    try {
      await channel.ready(deadline);
      const response = await callUnary(channel, method, request, { deadline });
      this.close();
      this.#channel = channel;
      return response;
    } catch (thrown) {
      channel.close();
      throw thrown;
    }
  }

  /** Fetches committed records, and adds them to the history. Moves past trimmed ones. @throws QuireError */
  async fetch(at: { readonly topic: string; readonly partition: number; readonly offset: number }): Promise<Fetched> {
    const { client, recorder, random } = this.#context;
    const { topic, partition } = at;
    const answer = await this.call(fetchService.Fetch, { ...at, maxBytes: random.pick([1, 500, 100_000]) ?? 1 }).catch(
      (thrown: unknown) => {
        if (!(thrown instanceof QuireError && thrown.reason === "OFFSET_OUT_OF_RANGE")) throw thrown;
        return { batches: [], nextOffset: Math.max(at.offset, Number(thrown.details["earliest"])) };
      },
    );
    const records: Fetched["records"][number][] = [];
    for (const { body, baseOffset } of answer.batches) {
      const cursor = new RecordsCursor(body);
      for (let offset = baseOffset; cursor.next(); offset++)
        if (offset >= at.offset) records.push({ partition, offset, valueBytes: Buffer.from(cursor.value ?? []) });
    }
    const read = records.map(({ offset, valueBytes }) => ({ offset, value: wholeValue(valueBytes) }));
    recorder.read({
      reader: client,
      partition: `${topic}/${partition}`,
      records: read,
      range: { from: at.offset, to: answer.nextOffset },
    });
    return { records, nextOffset: answer.nextOffset };
  }

  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }
}
