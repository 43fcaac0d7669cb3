import { CLIENT_FOLDER } from "../support/outside-clients/client-stage.ts";
import { sourceOf } from "./installations.ts";
import { stageTest } from "./stage.ts";

stageTest(
  "all 77 topic definitions of Sentry are accepted, read back unchanged, and give records the timestamps that they ask for",
  async (stage) => {
    await stage
      .start("sentry", ["python3", sourceOf("python/sentry_topics.py"), stage.brokers], {
        env: { PYTHONPATH: CLIENT_FOLDER },
      })
      .finish();
  },
  "none",
  ["--kafka-default-partitions=2", "--kafka-auto-create-topics=true"],
);
