import { QuireError } from "../../../base/errors.ts";
import type { StoreAdmin } from "../../../base/topics/stored-topics.ts";
import type { Routing } from "../routing.ts";

/** @throws QuireError PRECONDITION_FAILED */
export function storeOf({ view, operationsAdmin: { store } }: Routing): StoreAdmin {
  if (store !== undefined) return store;
  throw new QuireError(
    "PRECONDITION_FAILED",
    `broker ${view.self} has no object store; set tiering.store on all brokers`,
  );
}
