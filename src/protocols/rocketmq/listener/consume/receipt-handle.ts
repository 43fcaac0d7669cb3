import { shown } from "../../../../base/shown.ts";
import { Code, Refusal } from "../status.ts";

/** Everything that any broker needs to settle a message. */
export interface ReceiptHandle {
  readonly topicId: string;
  /** The id of the queue group. */
  readonly group: number;
  readonly partition: number;
  readonly leaseId: number;
  readonly offset: number;
  /** The attempt, if a push consumer has got the message. 0 for a simple consumer. */
  readonly pushAttempt: number;
}

const HANDLE = /^([\w-]{1,40})\.(\d{1,15})\.(\d{1,4})\.(\d{1,15})\.(\d{1,15})\.(\d{1,9})$/;

export const handleText = ({ topicId, group, partition, leaseId, offset, pushAttempt }: ReceiptHandle): string =>
  `${topicId}.${group}.${partition}.${leaseId}.${offset}.${pushAttempt}`;

export function parseHandle(text: string): ReceiptHandle | Refusal {
  const [, topicId, ...numbers] = HANDLE.exec(text) ?? [];
  if (topicId === undefined)
    return new Refusal(
      Code.INVALID_RECEIPT_HANDLE,
      `${shown(text)} is not a receipt handle; use that of a received message`,
    );
  const [group = 0, partition = 0, leaseId = 0, offset = 0, pushAttempt = 0] = numbers.map(Number);
  return { topicId, group, partition, leaseId, offset, pushAttempt };
}
