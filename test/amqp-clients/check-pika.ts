import { stageTest } from "./stage.js";
import { SURVIVES, survive } from "./survive.js";

stageTest(SURVIVES, (stage) =>
  survive(stage, (_, command, args) => stage.startPython(command, ["-m", "pika_driver", command, ...args])),
);
