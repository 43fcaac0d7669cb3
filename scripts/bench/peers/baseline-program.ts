/**
 * A server or the clients of the baseline. Each client has a connection to each server, sends one record at a time, and
 * waits for its acknowledgement. A server appends a record to a file, sends it to both other servers, and acknowledges
 * it when two of the three have synced it. There are no terms, offsets or partitions, and there is no recovery.
 */
import { fdatasync, openSync, writev } from "node:fs";
import { promisify } from "node:util";
import { crc32 } from "node:zlib";
import grpc from "@grpc/grpc-js";
import { serveParent } from "../../../src/tools/bench/workers/worker-process.ts";
import { perSecond, quantile, type Work } from "../scenario.ts";

export interface BaselineCalls {
  /** Returns the server's port. */
  serve(file: string, fsync: boolean): Promise<number>;
  replicateTo(ports: readonly number[]): void;
  connect(ports: readonly number[], clients: number): void;
  send(durationMs: number): Promise<Work>;
}

type Stream = grpc.ClientDuplexStream<Buffer, Buffer>;
type ServerStream = grpc.ServerDuplexStream<Buffer, Buffer>;

const RECORD_BYTES = 1_024;
const WRITE_QUORUM = 2;
/** About the size of Quire's acknowledgement. */
const ANSWER = Buffer.alloc(20);

const same = (bytes: Buffer): Buffer => bytes;
const streamOfBytes = (path: string) => ({
  ...{ path, requestStream: true, responseStream: true },
  ...{ requestSerialize: same, requestDeserialize: same, responseSerialize: same, responseDeserialize: same },
});
const METHODS = { produce: streamOfBytes("/quire.baseline/produce"), append: streamOfBytes("/quire.baseline/append") };

function open(port: number, method: keyof typeof METHODS): Stream {
  const client = new grpc.Client(`127.0.0.1:${port}`, grpc.credentials.createInsecure(), {
    "grpc.use_local_subchannel_pool": 1,
  });
  // The other process may end first.
  return client.makeBidiStreamRequest(METHODS[method].path, same, same).on("error", () => {});
}

/** Returns a function that collects the parts of one turn of the event loop for one call of `send`. */
function perTurn<Part>(send: (parts: Part[]) => void): (part: Part) => void {
  const parts: Part[] = [];
  return (part) => {
    if (parts.push(part) === 1) setImmediate(() => send(parts.splice(0)));
  };
}

/**
 * Returns a function that appends to a file in groups. During the write and sync of one group, the next one is
 * collected.
 */
function openLog(file: string, fsync: boolean): (batch: Buffer, onDurable: () => void) => void {
  const descriptor = openSync(file, "wx");
  const waiting: { readonly batch: Buffer; readonly onDurable: () => void }[] = [];
  let isBusy = false;
  const writeGroup = (): void => {
    const group = waiting.splice(0);
    isBusy = group.length > 0;
    if (!isBusy) return;
    const done = (error: Error | null): void => {
      if (error !== null) throw error;
      for (const { onDurable } of group) onDurable();
      writeGroup();
    };
    const batches = group.map(({ batch }) => batch);
    writev(descriptor, batches, (error) => (error === null && fsync ? fdatasync(descriptor, done) : done(error)));
  };
  return (batch, onDurable) => {
    crc32(batch);
    waiting.push({ batch, onDurable });
    if (!isBusy) writeGroup();
  };
}

/**
 * The calls whose records this server has not acknowledged yet, in order, and the number of records that each replica
 * has synced.
 */
const unanswered: ServerStream[] = [];
const durable = [0, 0, 0];
let acknowledged = 0;
const followers: ((record: Buffer) => void)[] = [];

function noteDurable(replica: number, records: number): void {
  durable[replica] = (durable[replica] ?? 0) + records;
  const committed = durable.toSorted((a, b) => b - a)[WRITE_QUORUM - 1] ?? 0;
  for (const call of unanswered.splice(0, committed - acknowledged)) call.write(ANSWER);
  acknowledged = committed;
}

function serve(file: string, fsync: boolean): Promise<number> {
  const append = openLog(file, fsync);
  const server = new grpc.Server();
  server.addService(METHODS, {
    produce(call: ServerStream) {
      call.on("error", () => {});
      call.on("data", (record: Buffer) => {
        unanswered.push(call);
        append(record, () => noteDurable(0, 1));
        for (const send of followers) send(record);
      });
    },
    append(call: ServerStream) {
      const answer = perTurn<number>((counts) =>
        call.write(Buffer.from(String(counts.reduce((sum, count) => sum + count)))),
      );
      call.on("error", () => {});
      call.on("data", (batch: Buffer) => append(batch, () => answer(batch.length / RECORD_BYTES)));
    },
  });
  return promisify(server.bindAsync.bind(server))("127.0.0.1:0", grpc.ServerCredentials.createInsecure());
}

function replicateTo(ports: readonly number[]): void {
  for (const [at, port] of ports.entries()) {
    const stream = open(port, "append").on("data", (count: Buffer) => noteDurable(at + 1, Number(count.toString())));
    followers.push(perTurn((records) => stream.write(Buffer.concat(records))));
  }
}

/** A function for each client that sends a record to the next server, and resolves with its acknowledgement. */
const clients: (() => Promise<void>)[] = [];

function connect(ports: readonly number[], count: number): void {
  while (clients.length < count) {
    let next = clients.length;
    let onAnswer = (): void => {};
    const streams = ports.map((port) => open(port, "produce").on("data", () => onAnswer()));
    clients.push(() => {
      const record = Buffer.alloc(RECORD_BYTES, "b");
      crc32(record);
      streams[next++ % streams.length]?.write(record);
      return new Promise((resolve) => {
        onAnswer = resolve;
      });
    });
  }
}

async function send(durationMs: number): Promise<Work> {
  const startMs = performance.now();
  const waitsMs: number[] = [];
  const sendInLoop = async (sendOne: () => Promise<void>): Promise<void> => {
    for (let sentMs = startMs; sentMs < startMs + durationMs; sentMs = performance.now()) {
      await sendOne();
      waitsMs.push(performance.now() - sentMs);
    }
  };
  await Promise.all(clients.map(sendInLoop));
  const rate = perSecond(waitsMs.length, startMs);
  const latencies = {
    "acknowledgement, p50, ms": quantile(waitsMs, 0.5),
    "acknowledgement, p99, ms": quantile(waitsMs, 0.99),
  };
  return { count: waitsMs.length, figures: { "records/s": rate, ...latencies } };
}

serveParent<BaselineCalls>({ serve, replicateTo, connect, send });
