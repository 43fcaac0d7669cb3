/**
 * The numbered statements of MQTT 3.1.1 with Errata 01 (`v3`) and of MQTT 5.0 (`v5`), without their prefix `MQTT-`. The
 * standards use the same ids for different statements, so a citation names the version:
 * `[v3 3.1.2-4..6 3.2.2-1] [v5 3.1.2-4]`. Misprinted ids have their regular form.
 */

export const STATEMENTS = `
  [v3 1.5.3-1..3 2.2.2-1..2 2.3.1-1..7 3.1.0-1..2 3.1.2-1..24 3.1.3-1..11 3.1.4-1..5 3.2.0-1 3.2.2-1..6 3.3.1-1..12 3.3.2-1..3 3.3.4-1 3.3.5-1..2 3.6.1-1
      3.8.1-1 3.8.3-1..4 3.8.4-1..6 3.9.3-1..2 3.10.1-1 3.10.3-1..2 3.10.4-1..6 3.12.4-1 3.14.1-1 3.14.4-1..3 4.1.0-1..2 4.3.1-1 4.3.2-1..2 4.3.3-1..2
      4.4.0-1 4.5.0-1..2 4.6.0-1..6 4.7.1-1..3 4.7.2-1 4.7.3-1..4 4.8.0-1..2 6.0.0-1..4 7.0.0-1..2 7.1.1-1 7.1.2-1]
  [v5 1.5.4-1..3 1.5.5-1 1.5.7-1 2.1.3-1 2.2.1-2..6 2.2.2-1 3.1.0-1..2 3.1.2-1..30 3.1.3-1..12 3.1.4-1..6 3.2.0-1..2 3.2.2-1..22 3.3.1-1..13 3.3.2-1..20
      3.3.4-1..10 3.4.2-1..3 3.5.2-1..3 3.6.1-1 3.6.2-1..3 3.7.2-1..3 3.8.1-1 3.8.3-1..5 3.8.4-1..8 3.9.2-1..2 3.9.3-1..2 3.10.1-1 3.10.3-1..2 3.10.4-1..6
      3.11.2-1..2 3.11.3-1..2 3.12.4-1 3.14.0-1 3.14.1-1 3.14.2-1..4 3.14.4-1..3 3.15.1-1 3.15.2-1..3 4.1.0-1..2 4.2.0-1 4.3.1-1 4.3.2-1..5 4.3.3-1..13
      4.4.0-1..2 4.5.0-1..2 4.6.0-1..6 4.7.0-1 4.7.1-1..2 4.7.2-1 4.7.3-1..4 4.8.2-1..6 4.9.0-1..3 4.12.0-1..7 4.12.1-1..2 4.13.1-1 4.13.2-1 6.0.0-1..4]`;

/** The statements without a test, by reason. A rule for clients has a test if the broker enforces it. */
export const UNTESTED = {
  "binds only clients": `[v3 2.3.1-2..3 3.1.2-23 3.14.4-1..2 4.5.0-2 7.1.2-1]
    [v5 3.1.2-20..21 3.1.2-30 3.2.2-4..5 3.2.2-11 3.2.2-14 3.2.2-18 3.2.2-21 3.3.2-10 3.3.4-7..8 4.5.0-2 4.6.0-1..4]`,
  "binds only servers that lack wildcards, a QoS or retained messages": "[v3 3.8.3-2] [v5 3.2.2-9..10 3.2.2-12..13]",
  "enhanced authentication is not offered": "[v5 3.15.2-1..3 4.12.0-2..5 4.12.1-1..2]",
  "a broker is never the client of another MQTT server": "[v3 7.0.0-1]",
  "no packet can break it, because the length of a string has 16 bits": "[v3 4.7.3-3] [v5 4.7.3-3]",
};

/** The deliberate exceptions from statements that otherwise hold and have a test. */
export const DEVIATIONS = {
  "a packet between the announced size and mqtt.packetBytesMax is read, because release 0.3.0 stores it if it fits":
    "[v5 3.2.2-15]",
  "a client that returns from a dead or stopped broker within the grace period has no will, because it has not failed":
    "[v3 3.1.2-8] [v5 3.1.2-8]",
  "a packet id is committed before its PUBLISH leaves, so a message that a lost connection had yet to send has DUP on the next one, and does not expire":
    "[v3 3.3.1-3 4.3.2-1 4.3.3-1] [v5 3.3.1-3 3.3.2-5 4.3.2-2 4.3.3-2]",
  "a silent client is closed up to a second late, because connections have no timers of their own":
    "[v3 3.1.2-24] [v5 3.1.2-22]",
  "an unacknowledged shared message with QoS 1 returns to its group, and is a new delivery even for the same member":
    "[v5 3.3.1-1 4.4.0-1]",
  "a filter that one SUBSCRIBE repeats gets its retained messages once, so that one packet cannot multiply them":
    "[v3 3.8.4-4] [v5 3.8.4-5]",
  "mqtt.sessionExpiryMsMax ends a session of MQTT 3.1.1, and retention shortens a backlog, so that offline devices cannot fill the disk":
    "[v3 3.1.2-4..5 4.1.0-1] [v5 3.1.2-23]",
};

/** Returns the ids of all citations in a text, such as `v5:MQTT-3.1.2-4`. */
export function citedIds(text: string): string[] {
  return [...text.matchAll(/\[(v[35]) ([^\]]+)\]/g)].flatMap(([, version, list = ""]) =>
    list.split(/\s+/).flatMap((range) => {
      const [section, first, last = first] = range.split(/-|\.\./);
      return Array.from(
        { length: Number(last) - Number(first) + 1 },
        (_, at) => `${version}:MQTT-${section}-${Number(first) + at}`,
      );
    }),
  );
}
