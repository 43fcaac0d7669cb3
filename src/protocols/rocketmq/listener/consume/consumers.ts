import { PushPace } from "./push-pace.js";
import { ReceiptSender } from "./receipt-sender.js";
import { ReceiveWaitlists } from "./receive-waitlists.js";
import { Renewer, type RenewerParts } from "./renewer.js";

/** What the calls of all consumers share on one broker. */
export interface Consumers {
  readonly receipts: ReceiptSender;
  readonly renewer: Renewer;
  readonly waitlists: ReceiveWaitlists;
  readonly pace: PushPace;
}

export function createConsumers(parts: RenewerParts): Consumers {
  const { clock } = parts.routing;
  const receipts = new ReceiptSender(parts.routing);
  return {
    receipts,
    renewer: new Renewer(parts, receipts),
    waitlists: new ReceiveWaitlists(clock),
    pace: new PushPace(clock),
  };
}
