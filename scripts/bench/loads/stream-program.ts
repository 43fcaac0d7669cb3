/**
 * Clients of Send, Follow and StreamJobs. They encode a request once and decode little, so that the brokers set the
 * pace.
 */
import { serveParent } from "../../../src/tools/bench/workers/worker-process.ts";
import { openBidi, openServerStream } from "../../../src/wire/call.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { clientChannelOptions } from "../../../src/wire/channel-options.ts";
import { ProtoReader } from "../../../src/wire/protobuf/proto-reader.ts";
import { bytesField } from "../../../src/wire/protobuf/tags.ts";
import { fetchService, produceService, queueService } from "../../../src/wire/services.ts";
import { quantile } from "../scenario.ts";

export interface StreamPlan {
  readonly address: string;
  readonly topic: string;
  readonly connections: number;
  readonly recordsPerRequest: number;
  /** The unanswered requests of each connection. */
  readonly requestsMax: number;
  /** How the records are received. Then they count only when they have arrived. */
  readonly receiver?: "Follow" | "StreamJobs" | undefined;
}

export interface StreamResult {
  readonly count: number;
  readonly acknowledgedMs: number;
  readonly receivedMs: number;
}

export interface StreamCalls {
  prepare(plan: StreamPlan): Promise<void>;
  /** Returns the number of records, and the medians of their latencies. */
  run(durationMs: number): Promise<StreamResult>;
}

const RECORD_BYTES = 100;
const JOBS_MAX = 1_000;
const channelTo = (address: string) => dial(address, { ...clientChannelOptions, "grpc.use_local_subchannel_pool": 1 });

/** Each function sends a request, and resolves when it is acknowledged. */
const senders: (() => Promise<void>)[] = [];
/** The requests whose records have not all arrived, in the order of their sending. */
const arriving: { readonly count: number; readonly arrived: () => void }[] = [];
const counts = { sent: 0, received: 0 };
let plan: StreamPlan;

function received(records: number): void {
  counts.received += records;
  while (arriving[0] !== undefined && arriving[0].count <= counts.received) arriving.shift()?.arrived();
}

function openSender({ address, topic, recordsPerRequest }: StreamPlan): () => Promise<void> {
  const { Send } = produceService;
  const request = Send.requestSerialize({
    topic,
    records: Array(recordsPerRequest).fill({ value: Buffer.alloc(RECORD_BYTES, "x") }),
  });
  const stream = openBidi(channelTo(address), { ...undecoded(Send), requestSerialize: () => request });
  const waiting: (() => void)[] = [];
  stream.on("data", (response: Buffer) => {
    if (countField(response, 2) > 0) throw new Error("a request has failed");
    waiting.shift()?.();
  });
  return () =>
    new Promise((resolve) => {
      waiting.push(resolve);
      stream.write({});
    });
}

/** The responses of the method arrive as bytes. */
const undecoded = <Method>(method: Method): Method => ({ ...method, responseDeserialize: (bytes: Buffer) => bytes });

function countField(message: Buffer, field: number): number {
  const reader = new ProtoReader(message);
  let count = 0;
  for (let tag = reader.tag(); tag !== 0; tag = reader.tag()) {
    if (tag === bytesField(field)) count += 1;
    reader.skip(tag);
  }
  return count;
}

/** Resolves when the stream is open. */
function openReceiver({ address, topic, receiver }: StreamPlan): Promise<unknown> {
  if (receiver === "Follow") {
    const stream = openServerStream(channelTo(address), undecoded(fetchService.Follow), { topic, start: { named: 1 } });
    return new Promise((resolve) =>
      stream.on("data", (response: Buffer) => resolve(received(countField(response, 1)))),
    );
  }
  const stream = openBidi(channelTo(address), queueService.StreamJobs);
  stream.write({ open: { topic, group: "workers" }, maxJobs: JOBS_MAX });
  return new Promise((resolve) =>
    stream.on("data", ({ jobs }: { readonly jobs: readonly { readonly token: string }[] }) => {
      if (jobs.length > 0) stream.write({ results: jobs.map(({ token }) => ({ token })) });
      resolve(received(jobs.length));
    }),
  );
}

serveParent<StreamCalls>({
  async prepare(given) {
    plan = given;
    if (plan.receiver !== undefined) await openReceiver(plan);
    for (let count = 0; count < plan.connections; count++) senders.push(openSender(plan));
  },
  async run(durationMs) {
    const [before, endMs] = [counts.sent, performance.now() + durationMs];
    const [acknowledged, arrived]: [number[], number[]] = [[], []];
    const loop = async (send: () => Promise<void>): Promise<void> => {
      do {
        const startMs = performance.now();
        counts.sent += plan.recordsPerRequest;
        const arrival =
          plan.receiver && new Promise<void>((resolve) => arriving.push({ count: counts.sent, arrived: resolve }));
        await Promise.all([
          send().then(() => acknowledged.push(performance.now() - startMs)),
          arrival?.then(() => arrived.push(performance.now() - startMs)),
        ]);
      } while (performance.now() < endMs);
    };
    await Promise.all(senders.flatMap((send) => Array.from({ length: plan.requestsMax }, () => loop(send))));
    return {
      count: counts.sent - before,
      acknowledgedMs: quantile(acknowledged, 0.5),
      receivedMs: quantile(arrived, 0.5),
    };
  },
});
