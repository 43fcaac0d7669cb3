/**
 * As in RabbitMQ, a message keeps the TTL that its queue had when it arrived. A stored queue remembers its former TTLs
 * for that. A TTL in each record would cost a mark for each message, and the records of other protocols would lack it.
 */
import { amqpLimits } from "./amqp-limits.ts";
import type { FormerTtl, QueueRules } from "./topology.ts";

export type QueueTtls = Pick<QueueRules, "messageTtlMs" | "formerTtls">;

/** The position of a message without a delay. */
export interface MessagePlace {
  readonly partition: number;
  readonly offset: number;
}

const NEVER = Number.POSITIVE_INFINITY;

export const ttlPeriod = (untilMs: number, ttlMs = NEVER, endOffsets: readonly number[] = []): FormerTtl => ({
  untilMs,
  ...(ttlMs !== NEVER && { ttlMs }),
  ...(endOffsets.length > 0 && { endOffsets }),
});

/** Returns the former TTLs, and the present one as a period that ends now. */
export const ttlPeriodsOf = ({ formerTtls = [], messageTtlMs }: QueueTtls, nowMs: number): FormerTtl[] => [
  ...formerTtls,
  ttlPeriod(nowMs, messageTtlMs),
];

/**
 * Returns the rules with a history. Beyond its limit, the two oldest periods share the longer TTL, so no message
 * expires early.
 */
export function withFormerTtls(rules: QueueRules, periods: readonly FormerTtl[]): QueueRules {
  const formerTtls = periods.slice(0, periods.findLastIndex(({ ttlMs }) => ttlMs !== rules.messageTtlMs) + 1);
  while (formerTtls.length > amqpLimits.formerTtls) {
    const [first, second] = formerTtls as [FormerTtl, FormerTtl];
    formerTtls.splice(
      0,
      2,
      ttlPeriod(second.untilMs, Math.max(first.ttlMs ?? NEVER, second.ttlMs ?? NEVER), second.endOffsets),
    );
  }
  return formerTtls.length === 0 ? rules : { ...rules, formerTtls };
}

export const haveSameTtls = (a: QueueTtls, b: QueueTtls): boolean =>
  a.messageTtlMs === b.messageTtlMs && a.formerTtls?.at(-1)?.untilMs === b.formerTtls?.at(-1)?.untilMs;

const isBefore = ({ partition, offset }: MessagePlace, endOffsets: readonly number[]): boolean =>
  offset < (endOffsets[partition] ?? 0);

/** Returns the time at which a message expires that became ready at `readyMs`, or infinity. */
export function expiryMsOf({ messageTtlMs, formerTtls }: QueueTtls, readyMs: number, place?: MessagePlace): number {
  const period = formerTtls?.find(({ untilMs, endOffsets }) =>
    place && endOffsets ? isBefore(place, endOffsets) : readyMs <= untilMs,
  );
  return readyMs + ((period === undefined ? messageTtlMs : period.ttlMs) ?? NEVER);
}

/** Returns the earliest expiry of any message that becomes ready from `fromMs` on, at or after a place. */
export function firstExpiryMs(ttls: QueueTtls, fromMs: number, from: MessagePlace): number {
  let firstMs = expiryMsOf(ttls, fromMs);
  for (const { untilMs, ttlMs = NEVER, endOffsets = [] } of ttls.formerTtls ?? []) {
    firstMs = Math.min(
      firstMs,
      expiryMsOf(ttls, Math.max(fromMs, untilMs + 1)),
      isBefore(from, endOffsets) ? fromMs + ttlMs : NEVER,
    );
  }
  return firstMs;
}
