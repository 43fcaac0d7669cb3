import type { Throttle } from "../../../base/access/access.ts";
import { acceptsNotices, throttleHeaders } from "../../../wire/codecs/throttle.ts";
import { isTunnelled } from "../../../wire/forwarding.ts";
import { awaitTurn, callQuota } from "../../security/quotas/call-quota.ts";
import type { CountedConnection } from "../../security/quotas/connection-counts.ts";
import type { Meter, Usage } from "../../security/quotas/meter.ts";
import type { Quotas } from "../../security/quotas/quotas.ts";
import type { ActiveCall, CallStep } from "./active-call.ts";
import { clientIdOf } from "./client-id.ts";
import { type MethodUsage, NEVER_WAITS, type QuotaRules, usageOf } from "./method-rules.ts";
import { StreamQuota } from "./stream-quota.ts";

/** The part of its deadline that a call keeps for its work: one half, up to this time. */
const WORK_MS = 1_000;
/** The longest wait of a server stream for its first message. Clients give up a silent stream soon after. */
const OPENING_WAIT_MS_MAX = 10_000;

type WhenDisconnected = (address: string, closed: () => void) => void;

/**
 * Delays or refuses the calls of clients that exceed their quotas. Forwarded requests do not pass this step, because
 * they were counted where they arrived.
 */
export const enforceQuotas =
  (quotas: Quotas, rules: QuotaRules, whenDisconnected: WhenDisconnected): CallStep =>
  (call) => {
    if (!call.isStream && (quotas.isEmpty || rules.get(call.method)?.isExempt === true)) return undefined;
    const throttled = (throttle: Throttle): void => call.sendHeaders(throttleHeaders(throttle));
    const meter = countConnection(call, quotas, whenDisconnected, throttled);
    const isBidi = call.isStream && call.request === undefined;
    const usage = usageOf(rules.get(call.method), isBidi);
    if (call.isStream) paceStream(call, quotas, meter, isBidi ? usage : NEVER_WAITS);
    if (isBidi || !meter.isLimited) return undefined;
    const { signal } = call.context;
    const turn: Turn = (amounts) =>
      awaitTurn(quotas.room, meter, amounts, { signal, throttled, waitMsMax: waitMsMaxOf(call) });
    if (usage.pacesResponse === true) return admitAndPace(call, meter, usage, turn);
    call.onEnd(() => meter.charge(usageOfAnswer(usage, call.answer)));
    return turn(usage.request(call.request) ?? {});
  };

/**
 * For a protocol whose handlers charge their work themselves, through `ActiveCall.session`. A turn that would come too
 * late for the call is refused.
 */
export const offerQuotas =
  (quotas: Quotas, whenDisconnected: WhenDisconnected): CallStep =>
  (call) => {
    if (!call.isStream && quotas.isEmpty) return;
    const throttled = (): void => {};
    const meter = countConnection(call, quotas, whenDisconnected, throttled);
    call.guards = {
      ...call.guards,
      ...callQuota(quotas.room, meter, { signal: call.context.signal, throttled, waitMsMax: waitMsMaxOf(call) }),
    };
  };

/** Returns the meter of the caller. @throws QuireError THROTTLED if the caller has too many other connections */
function countConnection(
  call: ActiveCall,
  quotas: Quotas,
  whenDisconnected: WhenDisconnected,
  throttled: (throttle: Throttle) => void,
): Meter {
  const { principal, address } = call.context.caller;
  const meter = quotas.meter({ user: principal, clientId: clientIdOf(call) });
  const connection: CountedConnection = { address, whenClosed: (closed) => whenDisconnected(address, closed) };
  quotas.connect(meter, connection, throttled);
  if (call.isStream) call.onEnd(quotas.follow(meter, connection));
  return meter;
}

/** Paces a bidirectional stream that another broker passes on for a client. That broker has counted the connection. */
export const enforceQuotasInTunnel =
  (quotas: Quotas, rules: QuotaRules): CallStep =>
  (call) => {
    if (!isTunnelled(call.headers)) return;
    const meter = quotas.meter({ user: call.context.caller.principal, clientId: clientIdOf(call) });
    paceStream(call, quotas, meter, usageOf(rules.get(call.method), true));
  };

function paceStream(call: ActiveCall, { room }: Quotas, meter: Meter, usage: MethodUsage): void {
  const quota = new StreamQuota({ meter, usage, room, acceptsNotices: acceptsNotices(call.headers) });
  call.quota = quota;
  call.guards = {
    ...call.guards,
    ...callQuota(room, meter, { signal: call.context.signal, throttled: (throttle) => quota.tell(throttle) }),
  };
  call.onEnd(() => quota.close());
}

type Turn = (usage: Usage) => Promise<void> | undefined;

/**
 * Of the calls that were admitted together, the first response uses their turn, and the others wait for a further one.
 * If the first waited too, a stream that shares the quota could overtake it in every attempt.
 */
async function admitAndPace(call: ActiveCall, meter: Meter, usage: MethodUsage, turn: Turn): Promise<void> {
  await turn(usage.request(call.request) ?? {});
  const countResponses = (): number => meter.rates.reduce((sum, { account }) => sum + account.pacedResponses, 0);
  const before = countResponses();
  call.beforeAnswer = (answer) => {
    const amounts = usageOfAnswer(usage, answer);
    if (countResponses() !== before) return turn(amounts);
    if (amounts.bytesOutPerSecond !== undefined) for (const { account } of meter.rates) account.pacedResponses += 1;
    meter.charge(amounts);
    return undefined;
  };
}

function usageOfAnswer(usage: MethodUsage, answer: unknown): Usage {
  const amount = answer === undefined ? undefined : usage.response?.(answer);
  return amount === undefined || amount.records === 0
    ? {}
    : { bytesOutPerSecond: amount.bytes, recordsOutPerSecond: amount.records };
}

function waitMsMaxOf({ isStream, context }: ActiveCall): number {
  const remainingMs = context.remainingMs();
  return isStream && remainingMs === Number.POSITIVE_INFINITY
    ? OPENING_WAIT_MS_MAX
    : remainingMs - Math.min(WORK_MS, remainingMs / 2);
}
