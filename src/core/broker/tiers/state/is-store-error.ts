import { QuireError } from "../../../../base/errors.ts";

export const isStoreError = (thrown: unknown): boolean =>
  thrown instanceof QuireError && (thrown.reason === "STORE_UNAVAILABLE" || thrown.reason === "STORE_DAMAGED");
