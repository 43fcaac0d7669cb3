import { applicationTests, pythonDriver } from "./application.ts";

applicationTests({
  driver: pythonDriver("nameko_driver"),
  topic: "evt-shop-note--billing.note",
  results: [
    "nested call 4",
    "parallel calls [1, 2, 3]",
    "RemoteError ValueError sold out",
    "UnknownService Unknown service `nobody`",
    "pooled in shop book",
    "pooled in billing book",
    "singleton book",
    "broadcast book",
    "broadcast book",
    "requeued book",
    "timer book",
  ],
});
