import { applicationTests, pythonDriver } from "./application.ts";

applicationTests({
  driver: pythonDriver("faststream_driver"),
  topic: "notes",
  results: [
    "reply 42",
    "forwarded warn disk",
    "headers pages 2",
    "fanout sale",
    "fanout sale",
    "dead letter bomb rejected 1",
    "third attempt book",
  ],
});
