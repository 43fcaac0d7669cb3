/** Closes clients when the process is asked to stop. All clients share one listener for each signal. */
import { constants } from "node:os";
import type { Timer } from "../base/ports.ts";
import { systemClock } from "../base/system-ports.ts";
import { checkNames, checkNumber } from "./options/option-checks.ts";

export interface CloseOnSignalOptions {
  /**
   * The time in milliseconds from the signal until the process ends at the latest. Running handlers get 60% of it, and
   * the client is closed after 90%. Keep it below the time after which the process is killed: 30 s in Kubernetes, 10 s
   * in Docker. Default 25,000; 100 to 86,400,000.
   */
  readonly graceMs?: number;
}

/** @internal */
export interface ClosingClient {
  /** Begins to close the client, unless it is already closing. `handlersMs` limits the wait for running handlers. */
  close(handlersMs: number): void;
  /** Ends all waits of a closing client. */
  giveUp(): void;
  readonly closed: Promise<void>;
}

const SIGNALS = ["SIGTERM", "SIGINT"] as const;
type StopSignal = (typeof SIGNALS)[number];

const GRACE_MS = { value: 25_000, min: 100, max: 86_400_000 };
const HANDLERS_SHARE = 0.6;
/** The rest of the grace time is for the program, which may close its database after the client. */
const CLIENT_SHARE = 0.9;
/**
 * Signals within this time count as one, because one Ctrl-C may arrive twice: from the terminal, and from npm, which
 * forwards it.
 */
const REPEATED_MS_MAX = 500;

/** The grace time of each open client. */
const clients = new Map<ClosingClient, number>();
/**
 * Set by the first signal. The listeners then remain, so that the second signal ends the process even if the program
 * listens too.
 */
let stopping: { readonly signal: StopSignal; readonly sinceMs: number; graceMs: number; exitTimer?: Timer } | undefined;

/** Resolves when the client is closed. @throws QuireError INVALID_SETTING @internal */
export async function closeOnSignal(client: ClosingClient, options: CloseOnSignalOptions): Promise<void> {
  checkNames("closeOnSignal", options, ["graceMs"]);
  const graceMs = checkNumber("graceMs", options.graceMs ?? GRACE_MS.value, GRACE_MS);
  if (clients.size === 0 && stopping === undefined) for (const signal of SIGNALS) process.on(signal, onSignal);
  clients.set(client, graceMs);
  stop(client, graceMs);
  await client.closed;
  clients.delete(client);
  if (clients.size === 0 && stopping === undefined) for (const signal of SIGNALS) process.off(signal, onSignal);
}

function onSignal(signal: StopSignal): void {
  const nowMs = systemClock.monotonicMs();
  if (stopping === undefined) {
    stopping = { signal, sinceMs: nowMs, graceMs: 0 };
    for (const [client, graceMs] of clients) stop(client, graceMs);
  } else if (nowMs - stopping.sinceMs > REPEATED_MS_MAX) exit(signal);
}

/**
 * Closes a client in the rest of its grace time. Does nothing before the first signal. The timers do not keep the
 * process alive.
 */
function stop(client: ClosingClient, graceMs: number): void {
  if (stopping === undefined) return;
  const { signal, sinceMs } = stopping;
  const restMs = (share: number): number =>
    Math.max(0, Math.round(sinceMs + share * graceMs - systemClock.monotonicMs()));
  client.close(restMs(HANDLERS_SHARE));
  systemClock.after(restMs(CLIENT_SHARE), () => client.giveUp());
  if (graceMs <= stopping.graceMs) return;
  stopping.graceMs = graceMs;
  stopping.exitTimer?.cancel();
  stopping.exitTimer = systemClock.after(restMs(1), () => {
    process.stderr.write(
      `quiremq ends the process, which still runs ${graceMs} ms after ${signal} (graceMs); ` +
        "close servers and timers after closeOnSignal\n",
    );
    exit(signal);
  });
}

/**
 * Ends the process with the code that shells report for the signal. Sending the signal again would have no effect on
 * process 1 of a container.
 */
const exit = (signal: StopSignal): never => process.exit(128 + constants.signals[signal]);
