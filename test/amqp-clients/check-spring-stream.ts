import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { javaCommand } from "../support/outside-clients/start-java.ts";
import { applicationTests } from "./application.ts";

applicationTests({
  driver: (folder) => [...javaCommand(CLIENT_FOLDER, folder), "StreamDriver"],
  topic: "notes.shop",
  results: [
    "group BOOK",
    "anonymous BOOK",
    "dead letter bomb from risks, with a stack trace true",
    "partition key 1",
    "partition key 3",
  ],
});
