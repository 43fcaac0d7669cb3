import { PushPace } from "./push-pace.ts";
import { ReceiptSender } from "./receipt-sender.ts";
import { ReceiveWaitlists } from "./receive-waitlists.ts";
import { Renewer, type RenewerParts } from "./renewer.ts";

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
