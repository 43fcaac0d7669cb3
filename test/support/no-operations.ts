import type { OperationsAdmin } from "../../src/server/routing/operations/operations-admin.ts";

const refuse = (): never => {
  throw new Error("this broker has no controller for moves and states of brokers");
};

/** For tests that neither move partitions nor change brokers. */
export const noOperationsAdmin: OperationsAdmin = {
  startMoves: refuse,
  cancelMoves: refuse,
  listMoves: refuse,
  evacuationObstacle: refuse,
  throttleMoves: refuse,
  setBrokerState: refuse,
  checkRemoval: refuse,
  balanceNotes: refuse,
  changeBalanceNotes: refuse,
  newestGroupVersion: refuse,
  changeSection: refuse,
  newestMetadataIndex: refuse,
  describeQuorum: refuse,
  appliedMetadataIndex: refuse,
};
