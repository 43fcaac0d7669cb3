import assert from "node:assert/strict";
import { test } from "node:test";
import { preferredType } from "../../../src/console/server/accept.ts";

const OPEN_METRICS = "application/openmetrics-text";
const chosen = (accept?: string) => preferredType({ headers: { accept } }, ["text/plain", OPEN_METRICS]);

test("the named type with the highest weight is chosen, whatever its parameters", () => {
  assert.equal(
    chosen(`${OPEN_METRICS};version=1.0.0;escaping=allow-utf-8;q=0.6,text/plain;q=0.3,*/*;q=0.2`),
    OPEN_METRICS,
  );
  assert.equal(chosen(`${OPEN_METRICS};q=0.3,Text/Plain;version=0.0.4`), "text/plain");
  for (const accept of [undefined, "*/*", `${OPEN_METRICS};q=0`]) assert.equal(chosen(accept), undefined);
});
