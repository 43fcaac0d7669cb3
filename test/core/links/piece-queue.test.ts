import assert from "node:assert/strict";
import { test } from "node:test";
import { limits, MIB } from "../../../src/base/limits.ts";
import {
  decodePeerMessage,
  type EnvelopePart,
  encodePeerMessage,
  type Piece,
  partsOf,
} from "../../../src/core/links/peer-message-codec.ts";
import { PieceAssembler } from "../../../src/core/links/piece-assembler.ts";
import { PieceQueue } from "../../../src/core/links/piece-queue.ts";
import { MalformedError } from "../../../src/wire/protobuf/proto-reader.ts";
import { appendEnvelope } from "./peer-arbitraries.ts";

const item = partsOf(appendEnvelope(3 * MIB, 1))[0] as EnvelopePart;

function takeAll(queue: PieceQueue, queuePosition = 0): Piece[] {
  const pieces: Piece[] = [];
  for (let piece = queue.take(queuePosition); piece !== undefined; piece = queue.take(queuePosition))
    pieces.push(piece);
  return pieces;
}

test("pieces wait for earlier envelopes, and about a megabyte of them is unconfirmed", () => {
  const queue = new PieceQueue();
  queue.push(item, 100);
  assert.equal(takeAll(queue, 99).length, 0);
  takeAll(queue, 100);
  assert.equal(Math.round(queue.dequeuedBytes / MIB), 1);
});

test("the pieces of an append become the same message again, also after an append whose end was dropped", () => {
  const queue = new PieceQueue();
  const assembler = new PieceAssembler();
  const deliver = (): Buffer[] => {
    queue.confirmedBytes = queue.dequeuedBytes;
    return takeAll(queue).flatMap(
      (piece) => assembler.accept(decodePeerMessage(encodePeerMessage({ piece })).piece as Piece) ?? [],
    );
  };
  queue.push(item, 0);
  deliver();
  queue.clear();
  queue.push(item, 0);

  const messages = [deliver(), deliver(), deliver(), deliver()].flat();

  assert.deepEqual(
    messages.map((message) => message.equals(encodePeerMessage({ envelopes: [item] }))),
    [true],
  );
});

test("a piece is refused if it leaves a gap, exceeds its message, or announces too large a message", () => {
  const data = Buffer.alloc(4);
  const cases = [
    { messageBytes: 10, offset: 5 },
    { messageBytes: 11, offset: 4 },
    { messageBytes: 3, offset: 0 },
    { messageBytes: limits.largeMessageBytes + 1, offset: 0 },
  ];
  for (const piece of cases) {
    const assembler = new PieceAssembler();
    assembler.accept({ messageBytes: 10, offset: 0, data });
    assert.throws(() => assembler.accept({ ...piece, data }), MalformedError);
  }
});
