/** The rows of the manual's list that episodes meet. */
import type { Difference } from "../../../support/finder/difference.ts";
import { fieldAt } from "../field-at.ts";
import { INTERNAL_ERROR_ROW } from "../internal-error-row.ts";
import type { Episode } from "./episode-subject.ts";

const IDENTITY = /^start\.serverProperties\.(cluster_name|copyright|information|platform|product|version)$/;

export const EPISODE_ROWS: readonly Difference<Episode>[] = [
  {
    area: "Streams",
    inQuire: "A consumer with both `no-ack` and an invalid offset is refused for the first.",
    reason: "Each of the errors is true.",
    covers: ({ field, original, quire }) => field === "closed.replyCode" && original === 406 && quire === 540,
    diverges: true,
  },
  {
    area: "Handshake",
    inQuire:
      "The server's properties name Quire; see `amqp.product` and `amqp.version`. " +
      "The mechanism `ANONYMOUS` is not offered.",
    reason: "`guest` with the password `guest` is the anonymous client.",
    covers: ({ field, original, quire }) =>
      (IDENTITY.test(field) && typeof quire === "string") ||
      (field === "start.mechanisms" &&
        String(original) === `AMQPLAIN,ANONYMOUS,PLAIN` &&
        String(quire) === "AMQPLAIN,PLAIN"),
  },
  {
    area: "Handshake",
    inQuire:
      "A `frame_max` or `channel_max` of 0 accepts the broker's limit, and frames may have as few as 4,096 bytes.",
    reason: "The specification allows these values, and older clients send them. RabbitMQ closes the connection.",
    diverges: true,
    covers: ({ step, field, original, quire }) =>
      step.script === "handshake" &&
      (step.plan.channelMax === 0 ||
        step.plan.frameMax === 0 ||
        (step.plan.frameMax >= 4_096 && step.plan.frameMax < 8_192)) &&
      field === "closed" &&
      original !== undefined &&
      quire === undefined,
  },
  {
    area: "Dead letters",
    inQuire:
      "A dead letter is a new message in its next queue. RabbitMQ's quorum queues go on counting its deliveries.",
    reason: "`x-death` counts the rounds, and a retry through a second queue does not use up the delivery limit.",
    covers: ({ step, field, original, quire }) =>
      step.script === "retry" &&
      step.plan.kinds.includes("quorum") &&
      ((field === "deliveries.redelivered" && original === true) ||
        (field === "deliveries.headers.x-delivery-count" && quire === undefined)),
  },
  {
    area: "Streams",
    inQuire: "Properties and headers arrive as they were published. RabbitMQ adds, drops and converts some.",
    reason: "RabbitMQ stores the messages of a stream as AMQP 1.0.",
    covers: ({ step, field, answers }) =>
      (step.script === "stream" || (step.script === "sizes" && step.plan.kind === "stream")) &&
      /^(hasChangedProperties$|deliveries\.(properties\.|headers\.(?!x-stream-offset)))/.test(field) &&
      fieldAt(answers.quire, "hasChangedProperties") === false,
  },
  INTERNAL_ERROR_ROW,
];
