/** The settings that both brokers get. Short times and a small size limit make sequences cheap. */
export const BODY_BYTES_MAX = 100_000;
export const SHORT_DELAY_MS = 1_000;
/** The last level. All others have the short delay. */
export const LONG_LEVEL = 8;
export const DELAY_LEVELS = `${"1s ".repeat(LONG_LEVEL - 1)}2h`;
export const CHECK_MS = 1_000;
/** RocketMQ delivers a timer up to this much too early. */
export const TIMER_PRECISION_MS = 100;
export const INVISIBLE_MS_MIN = 100;

export const QUIRE_FLAGS = [
  ...["--rocketmq-delay-levels", DELAY_LEVELS],
  ...["--rocketmq-transaction-check-after-ms", String(CHECK_MS)],
  ...["--rocketmq-transaction-check-interval-ms", String(CHECK_MS)],
];
