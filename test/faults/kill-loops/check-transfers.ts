/** Checks what a committed reader has seen of transfers between accounts. */

/** One of the two records of a transfer. */
export interface Posting {
  readonly transfer: string;
  /** Negative for the account that pays. */
  readonly amount: number;
  /** The time at which the reader has got it. */
  readonly atMs: number;
}

/** What a client reports. A transfer that is only `begun`, or `unknown`, may be committed or not. */
export interface TransferAction {
  readonly kind: "begun" | "acknowledged" | "refused" | "unknown";
  readonly transfer: string;
}

export interface TransferResult {
  /** The number of transfers that were seen completely. */
  readonly complete: number;
  /** The number of moments at which no transfer was open, so that the sum was checked. */
  readonly sumChecks: number;
  /** For each complete transfer, how long and until when it was seen in part. */
  readonly inPart: readonly { readonly forMs: number; readonly untilMs: number }[];
  readonly violations: readonly string[];
}

/** @param postings in the order in which they were read, up to a time when all transactions had ended */
export function checkTransfers(postings: readonly Posting[], actions: readonly TransferAction[]): TransferResult {
  const open = new Map<string, Posting>();
  const complete = new Set<string>();
  const inPart: { forMs: number; untilMs: number }[] = [];
  const violations: string[] = [];
  let sumChecks = 0;
  let sum = 0;
  for (const posting of postings) {
    const { transfer, amount, atMs } = posting;
    const first = open.get(transfer);
    sum += amount;
    if (complete.has(transfer) || first?.amount === amount)
      violations.push(`a posting of transfer ${transfer} is there twice`);
    else if (first === undefined) open.set(transfer, posting);
    else {
      open.delete(transfer);
      complete.add(transfer);
      inPart.push({ forMs: atMs - first.atMs, untilMs: atMs });
    }
    if (open.size > 0) continue;
    sumChecks += 1;
    if (sum !== 0) violations.push(`the sum of all accounts has changed by ${sum} after transfer ${transfer}`);
    // Otherwise, every later check would report the same difference.
    sum = 0;
  }
  for (const transfer of open.keys()) violations.push(`transfer ${transfer} is there only in part`);
  return {
    complete: complete.size,
    sumChecks,
    inPart,
    violations: [...violations, ...wrongOutcomes(complete, actions)],
  };
}

function* wrongOutcomes(complete: ReadonlySet<string>, actions: readonly TransferAction[]): Iterable<string> {
  const outcomes = new Map(actions.map(({ transfer, kind }) => [transfer, kind]));
  for (const [transfer, kind] of outcomes) {
    if (kind === "acknowledged" && !complete.has(transfer))
      yield `transfer ${transfer} was acknowledged and is missing`;
    if (kind === "refused" && complete.has(transfer)) yield `transfer ${transfer} was refused and is there`;
  }
  for (const transfer of complete) if (!outcomes.has(transfer)) yield `no client has begun transfer ${transfer}`;
}
