import assert from "node:assert/strict";
import { test } from "node:test";
import { TenantTable } from "../../../../../src/core/broker/queues/tenants/tenant-table.ts";

test("a table that fills and empties keeps its memory, until it is little used between two calls to shrink", () => {
  const capacities: number[] = [];
  const Cells = new Proxy(Int32Array, {
    construct(_, [length]) {
      capacities.push(length);
      return new Int32Array(length);
    },
  });
  const table = new TenantTable(Cells, { only: 0 });
  const fillAndEmpty = (): void => {
    for (let tenant = 1; tenant <= 4_096; tenant++) table.set(table.add(tenant), 0, tenant);
    while (table.size > 1) table.delete(table.size - 1);
  };
  fillAndEmpty();
  capacities.length = 0;

  fillAndEmpty();
  table.shrink();
  assert.deepEqual(capacities, []);

  table.shrink();
  assert.deepEqual([capacities, table.get(table.first(1), 0)], [[16], 1]);
});
