import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../src/base/ids.ts";
import { ProducerTable } from "../../../src/core/broker/producers/producer-table.ts";
import { AppliedProducers } from "./applied-producers.ts";

interface Batch {
  readonly index: number;
  readonly id: number;
  readonly epoch: number;
  readonly sequence: number;
  readonly at: number;
}

const ALL: readonly Batch[] = [
  { index: 2, id: 7, epoch: 0, sequence: 0, at: 0 },
  { index: 3, id: 7, epoch: 0, sequence: 2, at: 2 },
  { index: 4, id: 8, epoch: 0, sequence: 0, at: 4 },
  { index: 6, id: 7, epoch: 1, sequence: 0, at: 6 },
];

function applied(batches: readonly Batch[]): AppliedProducers {
  const producers = new AppliedProducers();
  for (const { index, id, epoch, sequence, at } of batches) {
    producers.addBatch(index, id, epoch, { baseSequence: sequence, recordCount: 2, baseOffset: offset(at) });
    producers.applied(index);
  }
  return producers;
}

function tableOf(batches: readonly Batch[]): ProducerTable {
  const table = new ProducerTable();
  for (const { id, epoch, sequence, at } of batches)
    table.addBatch(
      { producerId: id, producerEpoch: epoch, baseSequence: sequence, recordCount: 2 } as Parameters<
        ProducerTable["addBatch"]
      >[0],
      offset(at),
    );
  return table;
}

test("a table restored at any index is correct", () => {
  const producers = applied(ALL);
  for (const index of [1, 2, 3, 4, 5, 6])
    assert.equal(producers.problemOf(index, tableOf(ALL.filter((batch) => batch.index <= index))), undefined);
});

test("a missing producer, an older batch, a wrong offset, a gap and an unknown producer are reported", () => {
  const producers = applied(ALL);
  const table = (...at: readonly number[]): ProducerTable => tableOf(at.map((each) => ALL[each] as Batch));
  assert.match(producers.problemOf(4, table(0, 1)) ?? "", /producer 8 .* the table has no such producer/);
  assert.match(
    producers.problemOf(3, table(0)) ?? "",
    /last sequences 2 \+2 at offset 2; the table has epoch 0 and sequences 0 \+2 at offset 0/,
  );
  assert.match(
    producers.problemOf(2, tableOf([{ ...(ALL[0] as Batch), at: 1 }])) ?? "",
    /the table has epoch 0 and sequences 0 \+2 at offset 1/,
  );
  assert.match(producers.problemOf(3, tableOf([{ ...(ALL[0] as Batch), at: 9 }, ALL[1] as Batch])) ?? "", /producer 7/);
  assert.match(producers.problemOf(2, table(0, 2)) ?? "", /2 producers instead of 1/);
});

test("a forgotten producer that is still in the table is reported", () => {
  const producers = applied(ALL);
  producers.forget(7, [8]);
  producers.applied(7);
  assert.equal(producers.problemOf(7, tableOf([ALL[3] as Batch])), undefined);
  assert.match(producers.problemOf(7, tableOf([ALL[2] as Batch, ALL[3] as Batch])) ?? "", /2 producers instead of 1/);
});
