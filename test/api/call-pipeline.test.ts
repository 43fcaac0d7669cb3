import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";
import { Client, credentials, Metadata, type ServerUnaryCall, type ServiceError } from "@grpc/grpc-js";
import { InvariantError } from "../../src/base/assert.ts";
import type { CallContext } from "../../src/base/call-context.ts";
import { QuireError } from "../../src/base/errors.ts";
import { silentLogger } from "../../src/base/ports.ts";
import type { ActiveCall, CallStep } from "../../src/server/listener/grpc/active-call.ts";
import { CallPipeline } from "../../src/server/listener/grpc/call-pipeline.ts";
import { forwardingHeaders } from "../../src/wire/forwarding.ts";
import { adminService, clusterService, fetchService, groupService, produceService } from "../../src/wire/services.ts";
import { fromGrpcError } from "../../src/wire/status.ts";
import { FakeClock, settle } from "../support/fake-clock.ts";
import { startEdge } from "./edge-fixture.ts";

interface TestCall {
  readonly clock: FakeClock;
  readonly call: EventEmitter;
  /** The answer, or the reason of the refusal. */
  readonly answers: string[];
  /** The results that `onEnd` reports to a step. */
  readonly ends: string[];
  readonly context: () => CallContext;
}

/** Calls a handler like gRPC does. */
function ask(
  handle: (context: CallContext) => Promise<string>,
  { deadline = Number.POSITIVE_INFINITY, writes = false, clock = new FakeClock(), metadata = new Metadata() } = {},
): TestCall {
  const call = Object.assign(new EventEmitter(), {
    request: {},
    metadata,
    getDeadline: () => deadline,
    getPath: () => "/quire.v1.TestService/Ask",
    getPeer: () => "10.0.0.7:40123",
  });
  const answers: string[] = [];
  const ends: string[] = [];
  const pipeline = new CallPipeline({ clock, logger: silentLogger }, [
    (active) => active.onEnd((error) => ends.push(error?.reason ?? "ok")),
  ]);
  let context: CallContext | undefined;
  const handler = pipeline.unary({ deadlineMs: 5_000, writes }, (_request: object, given) => {
    context = given;
    return handle(given);
  });
  handler(call as unknown as ServerUnaryCall<object, string>, (error, answer) =>
    answers.push(error === null ? String(answer) : fromGrpcError(error as ServiceError).reason),
  );
  return {
    clock,
    call,
    answers,
    ends,
    context: () => {
      assert.ok(context !== undefined);
      return context;
    },
  };
}
const forever = (): Promise<string> => new Promise(() => {});

test("a call without a deadline gets the default one, which aborts its signal", async () => {
  const { clock, answers, ends, context } = ask(forever);
  assert.equal(context().remainingMs(), 5_000);
  clock.advance(5_000);
  assert.deepEqual(answers, []);
  clock.advance(200);
  assert.deepEqual(answers, ["DEADLINE"]);
  assert.ok(context().signal.aborted);
  assert.deepEqual(ends, ["DEADLINE"]);
  assert.equal(clock.timers, 0);
});

test("a write without an answer before the deadline has an unknown outcome", () => {
  const { clock, answers } = ask(forever, { writes: true });
  clock.advance(10_000);
  assert.deepEqual(answers, ["WRITE_OUTCOME_UNKNOWN"]);
});

test("the deadline of the client applies, also if it has passed", () => {
  const clock = new FakeClock();
  assert.equal(
    ask(forever, { deadline: clock.wallMs() + 70, clock })
      .context()
      .remainingMs(),
    70,
  );
  assert.equal(
    ask(forever, { deadline: clock.wallMs() - 70, clock })
      .context()
      .remainingMs(),
    0,
  );
});

test("a handler knows the address of its client, whatever headers the client sends", () => {
  const { caller, forwarded } = ask(forever, {
    metadata: forwardingHeaders({ principal: "root", address: "10.0.0.9:51000" }),
  }).context();
  assert.deepEqual([caller, forwarded], [{ principal: undefined, address: "10.0.0.7:40123" }, false]);
});

test("a cancelled call is answered once, and its signal is aborted", async () => {
  const { call, answers, ends, context } = ask(forever);
  call.emit("cancelled");
  call.emit("cancelled");
  assert.deepEqual(answers, ["CANCELLED"]);
  assert.ok(context().signal.aborted);
  assert.deepEqual(ends, ["CANCELLED"]);
});

test("anything that a handler throws becomes an error with a reason", async () => {
  for (const [thrown, reason] of [
    [new QuireError("TOPIC_NOT_FOUND", "no"), "TOPIC_NOT_FOUND"],
    [new Error("oops"), "INTERNAL"],
    ["text", "INTERNAL"],
  ] as const) {
    const { answers } = ask(() => {
      throw thrown;
    });
    await settle();
    assert.deepEqual(answers, [reason]);
  }
});

test("a broken invariant is answered with INTERNAL, and thrown again where nothing catches it", async () => {
  const clock = new FakeClock();
  const later: (() => void)[] = [];
  clock.soon = (run) => later.push(run);
  const { answers } = ask(() => Promise.reject(new InvariantError("terms never go back")), { clock });
  await settle();
  assert.deepEqual(answers, ["INTERNAL"]);
  assert.throws(() => later[0]?.(), InvariantError);
});

test("a success aborts the signal, and stops the work that the handler left behind", async () => {
  const { answers, ends, context, clock } = ask(async () => "fine");
  await settle();
  assert.deepEqual([answers, ends, context().signal.aborted, clock.timers], [["fine"], ["ok"], true, 0]);
});

const services = [produceService, fetchService, groupService, clusterService, adminService];
const methods = services
  .flatMap((service) => Object.values(service))
  .map(({ path, responseStream }) => ({ path, isStream: responseStream }));

/** Calls a method of any kind with an empty message. Returns the reason of its refusal. */
function refusalOf(
  client: Client,
  { path, isStream }: { readonly path: string; readonly isStream: boolean },
): Promise<string> {
  const raw = (bytes: Buffer): Buffer => bytes;
  return new Promise((resolve) => {
    const ended = (error: Error | null): void => resolve(error === null ? "none" : fromGrpcError(error).reason);
    if (isStream) client.makeServerStreamRequest(path, raw, raw, Buffer.alloc(0)).on("error", ended).resume();
    else client.makeUnaryRequest(path, raw, raw, Buffer.alloc(0), ended);
  });
}

for (const waits of [false, true]) {
  test(`a step sees every RPC of every public service, and can refuse it${waits ? " after a wait" : ""}`, async (context) => {
    const seen: string[] = [];
    const refuse = (call: ActiveCall): void => {
      assert.match(call.context.caller.address, /^127\.0\.0\.1:\d+$/);
      seen.push(`${call.method} ${call.isStream ? "stream" : "unary"}`);
      throw new QuireError("QUOTA_EXCEEDED", "no calls today");
    };
    const step: CallStep = waits ? async (call) => settle().then(() => refuse(call)) : refuse;
    const { server } = await startEdge(context, { steps: [step] });
    const client = new Client(server.address, credentials.createInsecure());
    context.after(() => client.close());
    for (const method of methods) assert.equal(await refusalOf(client, method), "QUOTA_EXCEEDED", method.path);
    assert.deepEqual(
      seen,
      methods.map(({ path, isStream }) => `${path} ${isStream ? "stream" : "unary"}`),
    );
    assert.ok(methods.length > 20);
  });
}
