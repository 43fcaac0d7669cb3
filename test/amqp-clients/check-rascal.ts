import { applicationTests } from "./application.ts";
import { sourceOf } from "./source-of.ts";

applicationTests({
  driver: () => [process.execPath, sourceOf("node/rascal-driver.mjs")],
  topic: "note",
  results: [
    "reply 42",
    "return NO_ROUTE",
    "delayed retry book expired in waiting",
    "dead letter book from shaky after 2 retries",
    "dead letter book from doomed after 0 retries",
  ],
});
