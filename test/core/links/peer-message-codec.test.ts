import assert from "node:assert/strict";
import { test } from "node:test";
import type { MethodDefinition } from "@grpc/proto-loader";
import { replicaConditions } from "../../../src/base/cluster/replica-condition.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { logIndex, nodeId, replicaId, replicaSetId, term } from "../../../src/base/ids.ts";
import { limits, MIB } from "../../../src/base/limits.ts";
import { completenessReportCodec } from "../../../src/core/links/completeness-codec.ts";
import type { SnapshotPart } from "../../../src/core/links/envelope-codec.ts";
import { decodePeerMessage, encodePeerMessage, partsOf } from "../../../src/core/links/peer-message-codec.ts";
import { SnapshotAssembler } from "../../../src/core/links/snapshot-assembler.ts";
import type { ReplicaEnvelope } from "../../../src/core/replica/replica-ports.ts";
import { MalformedError } from "../../../src/wire/protobuf/proto-reader.ts";
import * as fc from "../../support/fast-check.ts";
import { loadProto } from "../../support/load-proto.ts";
import { record } from "../../wire/message-arbitraries.ts";
import { appendEnvelope, envelope, snapshotEnvelope } from "./peer-arbitraries.ts";

const definitions = loadProto(["quire/internal/v1/peer.proto"])["quire.internal.v1.PeerService"] as Record<
  string,
  MethodDefinition<object, object>
>;
const control = definitions["Control"] as MethodDefinition<object, object>;
/** Decodes the bytes and encodes them again, with generated code. */
const rewritten = (bytes: Buffer): Buffer => control.requestSerialize(control.requestDeserialize(bytes));

const encodeAll = (envelopes: readonly ReplicaEnvelope[]): Buffer =>
  encodePeerMessage({ envelopes: envelopes.flatMap(partsOf) });

const hello = record({
  protocolVersion: fc.nat(),
  clusterId: fc.string(),
  nodeId: fc.nat(),
  incarnation: fc.string(),
  toNodeId: fc.nat(),
  peerAddress: fc.string(),
  featureLevel: fc.integer({ min: 1, max: 1_000 }),
});
const leaderships = record({
  full: fc.boolean(),
  leaderships: fc.array(
    record({ replicaSetId: fc.maxSafeNat().map(replicaSetId), term: fc.maxSafeNat().map(term), leads: fc.boolean() }),
    { maxLength: 5 },
  ),
});

test("envelopes arrive unchanged, also after generated code has decoded and encoded them", async () => {
  await fc.assert(
    fc.property(fc.array(envelope, { maxLength: 4 }), (envelopes) => {
      const bytes = encodeAll(envelopes);
      assert.deepEqual(decodePeerMessage(bytes).envelopes, envelopes);
      assert.deepEqual(decodePeerMessage(rewritten(bytes)).envelopes, envelopes);
    }),
    { numRuns: 300 },
  );
});

test("Hellos, leaderships, disk room and clocks arrive unchanged, also after generated code has decoded and encoded them", async () => {
  await fc.assert(
    fc.property(
      hello,
      leaderships,
      fc.constantFrom("enough", "low", "none"),
      fc.constantFrom("healthy", "full", "hung", "failing"),
      fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
      (first, second, diskRoom, diskHealth, wallMs) => {
        const bytes = encodePeerMessage({
          hello: first,
          leaderships: second,
          diskRoom,
          diskHealth,
          wallMs,
          notes: ["1", "ä"],
        });
        for (const each of [bytes, rewritten(bytes)]) {
          assert.deepEqual(decodePeerMessage(each), {
            hello: first,
            envelopes: [],
            leaderships: second,
            diskRoom,
            diskHealth,
            wallMs,
            notes: ["1", "ä"],
          });
        }
      },
    ),
  );
});

test("completeness reports arrive unchanged, also after generated code has decoded and encoded them", async () => {
  const condition = fc.constantFrom(...replicaConditions);
  const leading = record({
    committed: fc.maxSafeNat().map(logIndex),
    voters: fc.array(fc.maxSafeNat().map(replicaId), { maxLength: 3 }),
    readQuorum: fc.nat(7),
  });
  const own = record({
    replicaSetId: fc.maxSafeNat().map(replicaSetId),
    replicaId: fc.maxSafeNat().map(replicaId),
    term: fc.maxSafeNat().map(term),
    match: fc.maxSafeNat().map(logIndex),
    condition,
    leading: fc.option(leading, { nil: undefined }),
  });
  const lagging = record({
    replicaSetId: fc.maxSafeNat().map(replicaSetId),
    nodeId: fc.nat().map(nodeId),
    condition,
    missing: fc.option(record({ records: fc.maxSafeNat(), bytes: fc.maxSafeNat() }), { nil: undefined }),
  });
  const generated = definitions["ReportCompleteness"] as MethodDefinition<object, object>;
  await fc.assert(
    fc.property(
      record({ own: fc.array(own, { maxLength: 3 }), lagging: fc.array(lagging, { maxLength: 3 }) }),
      (report) => {
        const bytes = completenessReportCodec.encode(report);
        assert.deepEqual(completenessReportCodec.decode(bytes), report);
        assert.deepEqual(
          completenessReportCodec.decode(generated.responseSerialize(generated.responseDeserialize(bytes))),
          report,
        );
      },
    ),
  );
});

test("a Hello without a feature level comes from a broker that supports level 1", () => {
  const { hello: read } = decodePeerMessage(control.requestSerialize({ hello: { protocolVersion: 1, nodeId: 2 } }));
  assert.deepEqual([read?.nodeId, read?.featureLevel], [2, 1]);
});

test("a tail reply of commit 3cdeabf, which has no field for the role, comes from a leader", async () => {
  const [reply] = await fc.sample(
    envelope.filter(({ message }) => message.kind === "tail-reply"),
    { numRuns: 1, seed: 1 },
  );
  assert.ok(reply?.message.kind === "tail-reply");
  const message = control.requestDeserialize(
    encodeAll([{ ...reply, message: { ...reply.message, leads: false } }]),
  ) as {
    envelopes: { tailReply: { follows?: boolean } }[];
  };
  assert.equal(message.envelopes[0]?.tailReply.follows, true);
  delete message.envelopes[0]?.tailReply.follows;
  const [read] = decodePeerMessage(control.requestSerialize(message)).envelopes;
  assert.deepEqual(read, { ...reply, message: { ...reply.message, leads: true } });
});

test("a damaged message is decoded or refused, and nothing else happens", async () => {
  await fc.assert(
    fc.property(
      fc.array(envelope, { minLength: 1, maxLength: 3 }),
      fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 4 }),
      fc.nat(),
      (envelopes, changes, cut) => {
        const bytes = encodeAll(envelopes);
        for (const [at, byte] of changes) bytes[at % bytes.length] = byte;
        try {
          decodePeerMessage(bytes.subarray(0, cut % (bytes.length + 1)));
        } catch (thrown) {
          assert.ok(thrown instanceof MalformedError || thrown instanceof QuireError, String(thrown));
        }
      },
    ),
    { numRuns: 1_000 },
  );
});

test("a frame with one wrong bit is refused, wherever the bit is", () => {
  const whole = encodeAll([appendEnvelope(50, 1)]);
  const frameStart = whole.indexOf("QFRM");
  for (let at = frameStart; at < whole.length; at++) {
    const bytes = Buffer.from(whole);
    bytes[at] = (bytes[at] ?? 0) ^ 1;
    assert.throws(() => decodePeerMessage(bytes), QuireError, `byte ${at}`);
  }
});

test("an append whose entries do not follow its previous position is refused", () => {
  const { message, ...rest } = appendEnvelope(10, 5);
  assert.ok(message.kind === "append");
  const torn = {
    ...rest,
    message: { ...message, previous: { ...message.previous, index: (message.previous.index - 1) as never } },
  };
  assert.throws(() => decodePeerMessage(encodeAll([torn])), MalformedError);
});

test("a snapshot larger than half a message is sent in parts of 1 MiB, and every snapshot arrives unchanged", () => {
  const half = limits.peerMessageBytes / 2;
  for (const [stateBytes, parts] of [
    [0, 1],
    [1_000, 1],
    [half, 1],
    [half + 1, half / MIB + 1],
  ] as const) {
    const original = snapshotEnvelope(stateBytes);
    const envelopes = partsOf(original);
    assert.equal(envelopes.length, parts);
    const assembler = new SnapshotAssembler();
    const received = envelopes.map((item) => {
      const [part] = decodePeerMessage(encodePeerMessage({ envelopes: [item] })).envelopes;
      return assembler.accept(part as SnapshotPart);
    });
    assert.deepEqual(received.slice(0, -1), Array(parts - 1).fill(undefined));
    assert.deepEqual(received.at(-1), original);
  }
});

test("a newer snapshot of a replica set replaces an unfinished one, and parts in the wrong order are refused", () => {
  const parts = (set: number) =>
    partsOf(snapshotEnvelope(5 * MIB, set)).map(
      (item) => decodePeerMessage(encodePeerMessage({ envelopes: [item] })).envelopes[0] as SnapshotPart,
    );
  const [first, second, third] = parts(7) as [SnapshotPart, SnapshotPart, SnapshotPart];
  const assembler = new SnapshotAssembler();
  for (const part of [first, second, first, second]) assert.equal(assembler.accept(part), undefined);
  assert.throws(() => assembler.accept(second), MalformedError);
  assert.equal(assembler.accept(parts(8)[2] as SnapshotPart), undefined, "the first part is missing");
  const again = new SnapshotAssembler();
  again.accept(first);
  assert.throws(() => again.accept(third), MalformedError);
});
