import { duration, integer, yesOrNo } from "../../../base/settings/kinds.ts";
import {
  type FurtherListener,
  type HasProtocols,
  type ProtocolSettings,
  type SectionOf,
  sectionOf,
} from "../../../base/settings/protocol-settings.ts";
import { delayLevels } from "./delay-levels.ts";

const SECOND_MS = 1000;
const DAY_MS = 86_400_000;

/** The port of the Remoting protocol, which clients use as their name server and as their broker. */
export const ROCKETMQ_REMOTING: FurtherListener = {
  name: "remoting",
  title: "RocketMQ Remoting",
  usualPort: 9876,
  clientsFindLeaders: false,
  connectWith: (addresses) => `NAMESRV_ADDR="${addresses.join(";")}"`,
};

const settings = {
  autoCreateTopics: yesOrNo({
    default: false,
    doc: "Whether a missing topic is created when a RocketMQ client asks for its route.",
  }),
  vipChannel: yesOrNo({
    default: false,
    doc: "Whether the broker also listens two ports below `rocketmq.remotingListen`, for Java clients before 4.5.1.",
  }),
  delayLevels,
  transactionCheckAfterMs: duration({
    default: 60 * SECOND_MS,
    min: 0,
    max: 7 * DAY_MS,
    doc: "Time after which a producer is first asked about an undecided half message, unless the message has its own.",
  }),
  transactionCheckIntervalMs: duration({
    default: 60 * SECOND_MS,
    min: 100,
    max: 7 * DAY_MS,
    doc: "Time between two checks of a half message.",
  }),
  transactionChecksMax: integer({
    default: 15,
    min: 1,
    max: 100_000,
    doc: "Number of checks after which an undecided half message is dead.",
  }),
};

export const rocketmqSettings: ProtocolSettings = {
  name: "rocketmq",
  title: "RocketMQ",
  usualPort: 8081,
  clientsFindLeaders: false,
  connectWith: (addresses) => `endpoints=${addresses.join(";")}`,
  // RocketMQ's clients have no call that creates a topic.
  dev: { settings: { autoCreateTopics: "true" }, effect: "missing topics are created for them" },
  further: [ROCKETMQ_REMOTING],
  settings,
  contradictions: (config) =>
    rocketmqConfig(config).vipChannel && config.processes > 2 && !config.sharePorts
      ? [
          `rocketmq.vipChannel needs a port that another of the ${config.processes} processes has; ` +
            "use at most 2, set sharePorts, " +
            "or start the clients with -Dcom.rocketmq.sendMessageWithVIPChannel=false",
        ]
      : [],
};

export const rocketmqConfig = (config: HasProtocols): SectionOf<typeof settings> =>
  sectionOf(config, { name: rocketmqSettings.name, settings });
