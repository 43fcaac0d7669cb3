/** Telemetry, the stream on which a client gets its settings and shows that it lives. */
import { onAbort } from "../../../base/on-abort.ts";
import type { Timer } from "../../../base/ports.ts";
import { stranded } from "../../../base/refusals.ts";
import { consumerSettings } from "./consume/consumer-settings.ts";
import { workerOf } from "./consume/worker-of.ts";
import type { RocketmqEdge, TelemetryHandler, UnaryHandler } from "./edge.ts";
import { type Init, type Proto, protoTimeOf, type Settings } from "./messages.ts";
import { Code, OK, Refusal } from "./status.ts";
import { attachProducer } from "./transactions.ts";

/** The Java client throws unless a producer's back-off is exponential. */
const SEND_BACKOFF = {
  maxAttempts: 3,
  exponentialBackoff: { initial: protoTimeOf(100), max: protoTimeOf(1_000), multiplier: 2 },
} as const;
/** The broker keeps the topics of a producer while its stream lasts. */
const TOPICS_MAX = 10_000;
const STRANDED_CHECK_MS = 2_000;

export const telemetry: TelemetryHandler = (edge, call, { send, fail }) => {
  const { view, clock } = edge.routing;
  let strandedCheck: Timer | undefined;
  let detachProducer = (): void => {};
  call.signal.throwIfAborted();
  onAbort(call.signal, edge.routing.queues.pollers.connect(workerOf(call)));
  onAbort(call.signal, () => detachProducer());
  onAbort(call.signal, () => strandedCheck?.cancel());
  return async (command) => {
    await call.turn({ requestsPerSecond: 1 });
    // A client's other commands answer questions that Quire never asks.
    if (command.command !== "settings" || call.signal.aborted) return;
    const { settings } = command;
    const answer = (own: Init<Settings>): boolean =>
      send({ status: OK, settings: { ...settings, ...own, metric: { on: false } } as Init<Settings> });
    if (settings.pubSub === "subscription")
      return void answer(await consumerSettings(edge, settings.subscription, settings, call));
    if (settings.pubSub !== "publishing")
      throw new Refusal(
        Code.UNRECOGNIZED_CLIENT_TYPE,
        "the settings have neither publishing nor subscription; set one",
      );
    const { length } = settings.publishing.topics;
    if (length > TOPICS_MAX)
      throw new Refusal(
        Code.BAD_REQUEST,
        `the producer names ${length} topics; name at most ${TOPICS_MAX} in one client`,
      );
    const detachFormer = detachProducer;
    detachProducer = attachProducer(edge, settings, call, send);
    detachFormer();
    // The checks of half messages cannot reach a producer through a stranded broker. Its next stream may find another.
    strandedCheck ??= clock.every(STRANDED_CHECK_MS, () => view.endsWaits && fail(stranded(view.self)));
    answer(producerSettings(edge, settings.publishing));
  };
};

/** The Python client takes up to five minutes to open a lost stream again, but its heartbeats go on. */
export const heartbeat: UnaryHandler<"Heartbeat"> = ({ routing }, { group }, call) => {
  if (group) routing.queues.pollers.heard(workerOf(call));
  return Promise.resolve({});
};

export const notifyClientTermination: UnaryHandler<"NotifyClientTermination"> = ({ routing }, _request, call) => {
  routing.queues.pollers.left(workerOf(call));
  return Promise.resolve({});
};

/**
 * A producer has one size limit, and may send to topics that it has not named. It gets the highest limit, and each
 * topic enforces its own.
 */
function producerSettings(
  { routing: { view }, settings }: RocketmqEdge,
  { topics }: Proto<"Publishing">,
): Init<Settings> {
  const maxBodySize = view
    .topics()
    .reduce((max, topic) => Math.max(max, topic.settings.recordBytesMax ?? 0), settings.recordBytesMax);
  // Every topic takes every type, also those that its route does not list.
  return { backoffPolicy: SEND_BACKOFF, publishing: { topics, maxBodySize, validateMessageType: false } };
}
