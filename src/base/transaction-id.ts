/** Identifies a transaction. A producer uses a new epoch for each of its transactions. */
export interface TransactionId {
  readonly producerId: number;
  readonly epoch: number;
}

/** Returns the id as operators see it, for example `1007-42`. */
export const transactionName = ({ producerId, epoch }: TransactionId): string => `${producerId}-${epoch}`;
