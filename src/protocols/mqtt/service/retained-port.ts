import type { StoredMessage } from "../model/message.ts";
import type { Source } from "./mappings-port.ts";

export interface RetainedQuery {
  readonly source: Source;
  readonly filter: string;
  /**
   * The offset at which the subscription begins. The answer reflects at least all records before it. A name whose
   * retained message is at or after it is left out, because the subscriber gets that message live. A message that was
   * moved or restored into the partition has a negative offset.
   */
  readonly before: number;
  /**
   * `next` of the previous page, or the name of a message in it. Empty for the first page. It means the same to every
   * leader.
   */
  readonly after: string;
  readonly countMax: number;
}

export interface RetainedPage {
  /** Without expired messages. At most 256 KiB, or one message. May be empty although more pages follow. */
  readonly messages: readonly StoredMessage[];
  /** Undefined after the last page. */
  readonly next: string | undefined;
}

export interface RetainedMessages {
  /**
   * A deleted source has an empty last page. While messages move into the source, a call waits for a while, and may
   * return an empty page with `next` equal to `after`, as may one of many simultaneous calls without wildcards. If
   * `mqttOf(view).version` changes between the choice of the sources and the last page, a message may have moved past
   * the caller, who must begin again.
   *
   * @throws QuireError if no leader answers in time
   */
  page(query: RetainedQuery): Promise<RetainedPage>;
}
