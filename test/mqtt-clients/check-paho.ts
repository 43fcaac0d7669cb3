import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { sourceOf } from "./source-of.ts";
import { survivalTest } from "./survive.ts";

survivalTest((stage, title, args) =>
  stage.start(title, ["python3", "-u", "-B", sourceOf("python/paho_driver.py"), ...args], {
    env: { PYTHONPATH: CLIENT_FOLDER },
  }),
);
