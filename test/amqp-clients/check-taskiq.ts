import { applicationTests, pythonDriver } from "./application.ts";

applicationTests({
  driver: pythonDriver("taskiq_driver"),
  topic: "taskiq",
  results: [
    "sum 5",
    "delayed True",
    "retries 2",
    "priorities classic [20, 12, 11, 1, 0]",
    "priorities quorum [9, 8, 1, 3]",
  ],
});
