import { PushPace } from "./push-pace.js";
import { ReceiptSender } from "./receipt-sender.js";
import { Renewer, type RenewerParts } from "./renewer.js";
import { WaitingLines } from "./waiting-lines.js";

/** What the calls of all consumers share on one broker. */
export interface Consumers {
  readonly receipts: ReceiptSender;
  readonly renewer: Renewer;
  readonly lines: WaitingLines;
  readonly pace: PushPace;
}

export function createConsumers(parts: RenewerParts): Consumers {
  const { clock } = parts.routing;
  const receipts = new ReceiptSender(parts.routing);
  return { receipts, renewer: new Renewer(parts, receipts), lines: new WaitingLines(clock), pace: new PushPace(clock) };
}
