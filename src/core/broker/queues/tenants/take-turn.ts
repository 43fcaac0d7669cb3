import { NO_ROW, type TenantTable } from "./tenant-table.ts";

/**
 * The first columns of a table whose rows take turns. `passed` counts the turns since a row's own, and `outranked`
 * those lost to a higher priority in a row.
 */
export const Turn = { priority: 0, passed: 1, outranked: 2 } as const;

/** The lower priorities get one turn in sixteen, as in the waitlists. */
const OUTRANKED_MAX = 15;

/**
 * Chooses the waiting row of a tenant that has the highest priority and has waited longest. Returns `NO_ROW` if none
 * waits.
 */
export function takeTurn(table: TenantTable, tenant: number, isWaiting: (row: number) => boolean): number {
  const first = table.first(tenant);
  if (first === NO_ROW || table.next(first) === NO_ROW) return first !== NO_ROW && isWaiting(first) ? first : NO_ROW;
  let highest = 0;
  let isOverdue = false;
  for (let row = first; row !== NO_ROW; row = table.next(row)) {
    if (!isWaiting(row)) continue;
    highest = Math.max(highest, table.get(row, Turn.priority));
    isOverdue ||= table.get(row, Turn.outranked) >= OUTRANKED_MAX;
  }
  let chosen = NO_ROW;
  for (let row = first; row !== NO_ROW; row = table.next(row)) {
    if (!isWaiting(row)) continue;
    const isHighest = table.get(row, Turn.priority) === highest;
    const outranked = table.get(row, Turn.outranked);
    table.raise(row, Turn.passed, 1);
    table.set(row, Turn.outranked, isOverdue || isHighest ? 0 : outranked + 1);
    if ((isOverdue ? outranked > 0 : isHighest) && table.get(row, Turn.passed) > table.get(chosen, Turn.passed))
      chosen = row;
  }
  if (chosen !== NO_ROW) table.set(chosen, Turn.passed, 0);
  return chosen;
}

/** Like `takeTurn`, if the caller knows that only this row waits. */
export function takeOnlyTurn(table: TenantTable, row: number): number {
  table.set(row, Turn.passed, 0);
  table.set(row, Turn.outranked, 0);
  return row;
}
