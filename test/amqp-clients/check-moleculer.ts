import { applicationTests } from "./application.ts";
import { sourceOf } from "./source-of.ts";

applicationTests({
  driver: () => [process.execPath, sourceOf("node/moleculer-driver.mjs")],
  topic: "MOL.REQ.shop-1",
  results: [
    "balanced calls shop-1,shop-2",
    "error sold out",
    "large call 1000000",
    "ping shop-1,shop-2",
    "event book",
    "broadcast on shop-1",
    "broadcast on shop-2",
  ],
});
