/** The manual's table of errors. */
import { REASONS, type Reason, type Retry } from "../../src/base/errors.ts";
import { ERROR_MEANINGS } from "./error-meanings.ts";
import { code, type Page, page, table } from "./page.ts";

const RETRIES: Readonly<Record<Retry, string>> = {
  never: "The same request will fail again.",
  wait: "Nothing was done. Retry after a pause.",
  refresh:
    "Nothing was done, with one exception: if a lost connection caused `BROKER_UNREACHABLE`, the outcome of a write " +
    "is unknown. Retry at another broker, or at the leader that the error or `GetMetadata` names.",
  idempotent:
    "The outcome is unknown. A retry can write the records twice, unless the request has a `producer_id` (see " +
    "`InitProducer`) and is repeated without changes.",
};

function rowOf(reason: Reason): string[] {
  const { status, retry, keys } = REASONS[reason];
  return [code(reason), status, retry, keys.replaceAll(" ", ", "), ERROR_MEANINGS[reason]];
}

export const errorsPage = (): Page =>
  page({ path: "docs/reference/errors.md", title: "Errors" }, [
    "Every error has a stable reason. In TypeScript, a `QuireError` has the properties `reason`, `status` (the gRPC " +
      "code), `retry` and `details` (the metadata). Generated gRPC clients find the reason and the metadata in the " +
      "[details of the status](proto/README.md#errors). A metadata key is omitted if its value is unknown.",
    "## Retries",
    table(["Retry", "Meaning"], Object.entries(RETRIES)),
    "## Reasons",
    table(
      ["Reason", "gRPC code", "Retry", "Metadata", "Meaning"],
      (Object.keys(REASONS) as Reason[]).toSorted().map(rowOf),
    ),
  ]);
