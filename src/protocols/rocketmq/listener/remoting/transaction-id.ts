/** The transaction id of a client also names the topic, because Java 4 and Go send no topic with a decision. */
import { isTopicName } from "../../../../base/names.ts";
import { shown } from "../../../../base/shown.ts";
import { partitionOfTransaction } from "../../state/half-messages-port.ts";
import { ResponseCode } from "./command.ts";
import { RemotingRefusal } from "./refusal.ts";

export const clientTransactionId = (topic: string, transactionId: string): string => `${transactionId}@${topic}`;

/** @throws RemotingRefusal INVALID_PARAMETER */
export function transactionOf(given: string): { readonly topic: string; readonly transactionId: string } {
  const [, transactionId = "", topic = ""] = /^([^@]*)@(.*)$/s.exec(given) ?? [];
  if (partitionOfTransaction(transactionId) !== undefined && isTopicName(topic)) return { topic, transactionId };
  throw new RemotingRefusal(
    ResponseCode.INVALID_PARAMETER,
    `${shown(given)} is not a transaction id; pass the id from the send or from the check unchanged`,
  );
}
