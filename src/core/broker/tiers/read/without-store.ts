import { QuireError } from "../../../../base/errors.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { Replica } from "../../../replica/replica-ports.ts";
import { Pages } from "../objects/pages.ts";
import type { History } from "../state/history-of.ts";
import { TieredHistory } from "./history.ts";
import { ObjectReader } from "./object-reader.ts";

const MESSAGE =
  "these records are in an object store, and the broker that leads their partition has none; " +
  "set tiering.store on all brokers";

/**
 * A broker without a store may still lead a tiered partition. Reads of stored entries must then fail, because readers
 * pass over entries that seem deleted.
 */
export function historyWithoutStore(clock: Clock): (replica: Replica) => History {
  const store = { get: () => Promise.reject(new QuireError("STORE_UNAVAILABLE", MESSAGE)) };
  const parts = {
    pages: new Pages(store),
    reader: new ObjectReader(store, 0, clock),
    folderOf: () => "",
    suspect() {},
  };
  return (replica) => (replica.machine.storedThrough?.() ? new TieredHistory(replica, parts) : replica.log);
}
