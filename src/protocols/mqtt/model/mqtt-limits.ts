import { FILTER_LEVELS_MAX } from "../../../base/access/level-filters.ts";
import { assert } from "../../../base/assert.ts";
import { KIB, lineLimits, MIB } from "../../../base/limits.ts";

/**
 * The limits of names, sessions and deliveries. Replicas apply those under `coordinator`, so a change of one needs a
 * feature level.
 */
export const mqttLimits = {
  /**
   * The cost of a CONNECT, SUBSCRIBE or UNSUBSCRIBE in the scheduler's window, which then holds about 250 of them. With
   * fewer, too few share an entry of their coordinator.
   */
  sessionChangeCost: 3 / 8,
  /** A name or a filter, in UTF-8. */
  nameBytes: 4 * KIB,
  nameLevels: FILTER_LEVELS_MAX,
  clientIdBytes: 512,
  /**
   * The subscriptions that every session may have, and the approximate memory of their filters. One request to a
   * coordinator has no more. Replicas apply the count.
   */
  smallSession: { subscriptions: 1_000, filterBytes: 512 * KIB },
  /** The same limits while the broker has room. */
  largeSession: { subscriptions: 100_000, filterBytes: 16 * MIB },
  /** The approximate memory of the subscriptions of all large sessions that are connected to a broker. */
  largeSessionBytesPerBroker: 256 * MIB,
  /** Each is a connection of its own at the coordinator of its group. */
  sharedSubscriptionsPerSession: 1_000,
  /** A will with its MQTT topic and properties. Each replica of its coordinator keeps it in memory. */
  willBytes: 64 * KIB,
  /** The upper bound of the setting `mqtt.inflightMax`. */
  inflight: 1_024,
  /** The packets for one message to overlapping subscriptions. Replicas apply it too. */
  copiesPerMessage: 16,
  /** Coordinators use the packet ids up to this one, and hosts those above it. */
  storedPacketIdMax: 0x7fff,

  coordinator: {
    /** The approximate size of sessions, wills, subscriptions and the outbox above which no more are accepted. */
    sessionBytes: 64 * MIB,
    /** The size of the outbox above which a message with QoS 2 ends its connection. Wills always enter it. */
    outboxBytes: 32 * MIB,
    /** The runs of consecutive offsets in all backlogs. Beyond it, the longest backlogs lose their oldest messages. */
    backlogRuns: 500_000,
    /** The deliveries that wait for an acknowledgement. Beyond it, each client has only one. */
    flights: 200_000,
    /** The ids of QoS 2 messages that wait for PUBREL. Beyond it, each client has only `receivedIdsWhenShort`. */
    receivedIds: 500_000,
    receivedIdsWhenShort: 32,
  },

  /**
   * The time for which a host and a coordinator may be out of touch. The host then closes the connections, and the
   * coordinator sends their wills.
   */
  graceMs: 10_000,
  /** How long a CONNECT waits for the last messages and acknowledgements of the connection that it replaces. */
  takeoverMs: 2_000,
  /** How long a will waits for the queues of `mqtt.exchange`. It outlasts an election. */
  willCrossingMs: 5_000,
  /** The same for messages with QoS 0. */
  qos0CrossingMs: 3_000,
  /** The time limit of a CONNECT, a SUBSCRIBE, and a request to a leader. */
  requestMs: 20_000,

  /** The unanswered messages of one connection, and of all connections, above which the broker stops reading. */
  publishingBytes: MIB,
  publishingBytesPerBroker: 64 * MIB,
  /** A backlog is read in whole batches, so they are small. */
  batchBytes: 128 * KIB,
  /** The decoded batches that a broker keeps. */
  cacheBytes: 24 * MIB,
  /** Connected subscribers need a batch only briefly, so a small load does not fill the cache. */
  cacheMs: 5_000,
  /**
   * The messages that wait in the memory of a broker for all its connections. Beyond it, each connection may have only
   * `queuedWhenShort`.
   */
  queuedPerBroker: 2_000_000,
  queuedWhenShort: 100,
} as const;

assert(
  lineLimits.heartbeatMs * lineLimits.silentHeartbeats < mqttLimits.graceMs / 2,
  "a host can replace a silent pipe within the grace period",
);
assert(
  mqttLimits.inflight * mqttLimits.copiesPerMessage <= mqttLimits.storedPacketIdMax,
  "all copies of a window of messages have packet ids",
);
assert(
  2 * mqttLimits.qos0CrossingMs < mqttLimits.graceMs,
  "a closed connection outlasts the batch that is crossing, and the one behind it",
);
assert(2 * mqttLimits.willCrossingMs < mqttLimits.requestMs, "a CONNECT outlasts two batches of wills");
assert(mqttLimits.takeoverMs < mqttLimits.requestMs, "a CONNECT outlasts its takeover");
