import type { Line } from "../live/styled-line.js";

const ROWS: readonly (readonly [name: string, meaning: string])[] = [
  ["t g b w l Tab", "show topics, consumer groups, brokers, work queues or the load"],
  ["s", "change the order"],
  ["/", "only names with a text; Esc shows all again"],
  ["↑ ↓ PgUp PgDn", "scroll, also with Home and End"],
  ["p", "pause: keep the numbers"],
  ["q Ctrl-C", "quit"],
  ["", ""],
  ["IN, OUT", "from producers, to consumers; mean of the last ten seconds"],
  ["BEHIND", "age of the oldest record that the group has not processed"],
  ["LAG", "records that the group has not processed; ≤ if it has a filter"],
  ["OLDEST", "time since which the oldest waiting job has been due"],
  ["DISK SYNC", "99 of 100 writes to the disk take at most this time"],
  ["EVENT LOOP", "99 of 100 times, the broker is late by at most this time"],
  ["BUSY", "share of a core that a user, connection or background work uses"],
  ["WAITING", "in the load: share of the time in which work waited for its turn"],
  ["▲", "needs attention, or is far from the other brokers"],
  ["–", "unknown"],
];

const NAME_WIDTH = Math.max(...ROWS.map(([name]) => name.length)) + 2;

export const HELP_LINES: readonly Line[] = ROWS.map(([name, meaning]) => [
  { text: name.padEnd(NAME_WIDTH), style: "bold" },
  meaning,
]);
