/** Turns acknowledgements into receipts for the leases of their member. */
import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { isStrict } from "../../../../base/queues/queue-settings.ts";
import { firstPosition } from "../../../../core/broker/formats/first-position.ts";
import type { Dispatcher } from "../../../../core/broker/queues/dispatch/dispatcher.ts";
import type { Receipt } from "../../../../core/broker/queues/queues-port.ts";
import { answerReceipt } from "../../../../core/broker/queues/receipts/answer-receipt.ts";
import type { Routing } from "../../../../server/routing/routing.ts";
import type { AcknowledgementBatch } from "../../protocol/generated/share-acknowledge.ts";
import { refuse } from "../admin/refusal.ts";
import type { SessionOwner } from "./share-sessions.ts";

const GAP = 0;
const RENEW = 4;

/**
 * By the numbers of the protocol. Every acquired offset has a record, so one that is reported as a gap is kept as a
 * dead letter.
 *
 * A release counts as a failure, like an expired lock and a closed session. Otherwise a record that crashes its
 * consumers would never become a dead letter.
 */
const RECEIPTS: readonly Pick<Receipt, "outcome" | "error">[] = [
  { outcome: "deadLetter", error: "the consumer has found no record at this offset" },
  { outcome: "done" },
  { outcome: "fail", error: "the consumer has released the record" },
  { outcome: "deadLetter", error: "the consumer has rejected the record" },
  { outcome: "deadline" },
];
const UNACKNOWLEDGED = {
  outcome: "fail",
  delayMs: 1,
  error: "the session of the consumer has ended without an acknowledgement",
} as const;

interface AcknowledgeTerms {
  readonly worker: string;
  readonly lockMs: number;
  readonly mayRenew: boolean;
}

const leasesOf = ({ state }: Dispatcher, worker: string) =>
  [...state.leases.values()].filter((lease) => lease.worker === worker && lease.deadlines !== undefined);

/**
 * Resolves when the acknowledgements are committed. The work depends on the records that the member holds, not on the
 * width of the ranges.
 *
 * @throws QuireError INVALID_RECORD_STATE if the member does not hold all records. The acknowledgements of the others
 *   count.
 */
export async function acknowledge(
  dispatcher: Dispatcher,
  batches: readonly AcknowledgementBatch[],
  terms: AcknowledgeTerms,
): Promise<void> {
  checkBatches(batches, terms.mayRenew ? RENEW : RENEW - 1);
  const parts = leasesOf(dispatcher, terms.worker).flatMap(({ id: leaseId, jobs }) => {
    const byType = RECEIPTS.map((receipt, type) => ({
      type,
      receipt: { ...receipt, leaseId, offsets: [] as number[], delayMs: type === RENEW ? terms.lockMs : 0 },
    }));
    for (const offset of jobs.offsets) byType[typeOf(batches, offset)]?.receipt.offsets.push(offset);
    return byType.filter(({ receipt }) => receipt.offsets.length > 0);
  });
  const accepted = await Promise.all(
    parts.map(async ({ type, receipt }) => {
      const late = await answerReceipt(dispatcher, receipt);
      return type === GAP ? 0 : receipt.offsets.length - late.length;
    }),
  );
  const missing = sumOf(batches, recordsIn) - sumOf(accepted, (count) => count);
  if (missing > 0)
    refuse(
      "INVALID_RECORD_STATE",
      `the member does not hold ${missing} of the records; ` +
        `acknowledge or renew within ${terms.lockMs} ms (share.record.lock.duration.ms)`,
    );
}

/**
 * Returns the records of a member whose session has ended. If that fails, they return when their locks expire. A member
 * that is only disconnected may still work on its records, so it keeps them in a group that promises an order or
 * limits.
 */
export async function returnRecords(
  { queues }: Routing,
  { name, worker }: SessionOwner,
  why: "closed" | "disconnected",
): Promise<void> {
  const dispatchers = queues.all
    .filter(({ info }) => info.name === name && (why === "closed" || !isStrict(info.settings)))
    .flatMap((queue) => [...queue.dispatchers.values()].filter(({ partition }) => partition.isLed));
  await Promise.allSettled(
    dispatchers.flatMap((dispatcher) =>
      leasesOf(dispatcher, worker).map(({ id, jobs }) =>
        answerReceipt(dispatcher, { ...UNACKNOWLEDGED, leaseId: id, offsets: jobs.offsets }),
      ),
    ),
  );
}

/** Returns -1 for an offset that no batch names. */
function typeOf(batches: readonly AcknowledgementBatch[], offset: number): number {
  const batch =
    batches[firstPosition(batches.length, (at) => (batches[at] as AcknowledgementBatch).lastOffset >= offset)];
  if (batch === undefined || offset < batch.firstOffset) return -1;
  return batch.acknowledgeTypes[batch.acknowledgeTypes.length === 1 ? 0 : offset - batch.firstOffset] ?? -1;
}

const recordsIn = ({ firstOffset, lastOffset, acknowledgeTypes: types }: AcknowledgementBatch): number =>
  types.filter((type) => type !== GAP).length * (types.length === 1 ? lastOffset - firstOffset + 1 : 1);

function checkBatches(batches: readonly AcknowledgementBatch[], typeMax: number): void {
  let previous = -1;
  for (const { firstOffset, lastOffset, acknowledgeTypes: types } of batches) {
    const invalid = (problem: string): never =>
      refuse("INVALID_REQUEST", `the acknowledgement of offsets ${firstOffset} to ${lastOffset} ${problem}`);
    if (firstOffset <= previous || lastOffset < firstOffset)
      invalid("is out of order; send ascending ranges that do not overlap");
    if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1)
      invalid(`has ${types.length} types; send one, or one for each offset`);
    if (types.some((type) => type < GAP || type > typeMax))
      invalid(`has an unknown type; use 0 to 3, or ${RENEW} with IsRenewAck`);
    previous = lastOffset;
  }
}
