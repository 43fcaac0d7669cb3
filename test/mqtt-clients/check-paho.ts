import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.js";
import { sourceOf } from "./source-of.js";
import { survivalTest } from "./survive.js";

survivalTest((stage, title, args) =>
  stage.start(title, ["python3", "-u", "-B", sourceOf("python/paho_driver.py"), ...args], {
    env: { PYTHONPATH: CLIENT_FOLDER },
  }),
);
