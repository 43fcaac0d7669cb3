import { stageTest } from "./stage.ts";
import { SURVIVES, survive } from "./survive.ts";

stageTest(SURVIVES, (stage) =>
  survive(stage, (_, command, args) => stage.startPython(command, ["-m", "aio_pika_driver", command, ...args])),
);
