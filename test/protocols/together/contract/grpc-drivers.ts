/** gRPC has three ways to write and read, which apply permissions, quotas and limits at different places. */

import { RecordsCursor } from "../../../../src/wire/codecs/records-codec.ts";
import type { RecordBatch } from "../../../../src/wire/messages/messages.ts";
import { fetchService, produceService } from "../../../../src/wire/services.ts";
import { batchOf } from "../../../support/batches.ts";
import { WAIT_MS_MAX } from "../../../support/until.ts";
import type { Driver, Subscription } from "./driver.ts";
import { check, GrpcConnection } from "./grpc-connection.ts";
import { subscriptionsByPolling } from "./polling.ts";

const FETCH_WAIT_MS = 60_000;

function valuesOf({ body }: RecordBatch): string[] {
  const values: string[] = [];
  for (const cursor = new RecordsCursor(body); cursor.next();) values.push(String(cursor.value));
  return values;
}

/** @param nextValues waits for a message, which may have any number of records */
function subscriptionOf(nextValues: () => Promise<string[]>): Subscription {
  const waiting: string[] = [];
  return {
    async next() {
      while (waiting.length === 0) waiting.push(...(await nextValues()));
      return waiting.shift() ?? "";
    },
  };
}

export const grpcCallsDriver: Driver = {
  name: "gRPC Append and Fetch",
  protocol: "grpc",
  needsLeader: false,
  async connect(options) {
    const { topic } = options;
    const connection = await GrpcConnection.open(options);
    return {
      write: async (value) =>
        check(
          (await connection.call(produceService.Append, { topic, records: [{ value: Buffer.from(value) }] })).records[0]
            ?.error,
        ),
      ...subscriptionsByPolling(async (offset, { waits }) => {
        const { batches } = await connection.call(fetchService.Fetch, {
          topic,
          offset,
          maxBytes: 1,
          maxWaitMs: waits ? FETCH_WAIT_MS : 0,
        });
        return batches.flatMap(valuesOf);
      }),
      close: () => connection.close(),
    };
  },
};

export const grpcLeaderDriver: Driver = {
  name: "gRPC Produce and Subscribe",
  protocol: "grpc",
  needsLeader: true,
  async connect(options) {
    const { topic } = options;
    const connection = await GrpcConnection.open(options);
    const produce = once(() => connection.stream(produceService.Produce));
    async function subscribe(): Promise<Subscription> {
      const stream = connection.stream(fetchService.Subscribe);
      stream.write({ step: "credit", credit: { totalBytes: Number.MAX_SAFE_INTEGER } });
      stream.write({ step: "add", add: { subscriptionId: 1, topic, position: { position: "offset", offset: 0 } } });
      async function next() {
        const message = await stream.next();
        if (message.step === "end") check(message.end.error);
        return message;
      }
      while ((await next()).step !== "started");
      return subscriptionOf(() =>
        next().then((message) => (message.step === "batches" ? message.batches.batches.flatMap(valuesOf) : [])),
      );
    }
    return {
      async write(value) {
        produce().write({ batches: [{ topic, timeoutMs: WAIT_MS_MAX, batch: batchOf([value]) }] });
        check((await produce().next()).results[0]?.error);
      },
      subscribe,
      subscribeGreedily: subscribe,
      close: () => connection.close(),
    };
  },
};

export const grpcAnyBrokerDriver: Driver = {
  name: "gRPC Send and Follow",
  protocol: "grpc",
  needsLeader: false,
  async connect(options) {
    const { topic } = options;
    const connection = await GrpcConnection.open(options);
    const send = once(() => connection.stream(produceService.Send));
    async function subscribe(): Promise<Subscription> {
      const stream = connection.serverStream(fetchService.Follow, { topic, offsets: { 0: 0 } });
      await stream.next();
      return subscriptionOf(async () => (await stream.next()).records.map(({ value }) => String(value)));
    }
    return {
      async write(value) {
        send().write({ topic, records: [{ value: Buffer.from(value) }] });
        check((await send().next()).error);
      },
      subscribe,
      subscribeGreedily: subscribe,
      close: () => connection.close(),
    };
  },
};

function once<Value>(create: () => Value): () => Value {
  let value: Value | undefined;
  return () => {
    value ??= create();
    return value;
  };
}
