import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { Timer } from "../../../base/ports.ts";
import { browserClock } from "../browser-clock.ts";
import { get, isDenied } from "./requests.ts";

/** What a page knows about an answer that it requests again and again. */
export interface Polled<Answer> {
  /** The last answer. Undefined until the first one has arrived. */
  readonly answer: Answer | undefined;
  /** When the last answer arrived, in milliseconds since 1970. */
  readonly receivedMs: number;
  /** When the request that has no answer yet was sent, in milliseconds since 1970. */
  readonly askedMs: number | undefined;
  /** Why the last request failed. Undefined if it succeeded. */
  readonly error: unknown;
  readonly retry: () => void;
}

interface Known {
  readonly answer: unknown;
  readonly receivedMs: number;
}

/** The last answers of all pages, so that a page that is opened again has something to show at once. */
const known = new Map<string, Known>();
const KNOWN_MAX = 40;

function remember(path: string, answer: unknown, receivedMs: number): void {
  known.delete(path);
  known.set(path, { answer, receivedMs });
  const [oldest] = known.keys();
  if (known.size > KNOWN_MAX && oldest !== undefined) known.delete(oldest);
}

/**
 * Requests `path` now and `everyMs` after each answer. A hidden tab asks nothing. When `path` changes, the previous
 * answer stays until the next one arrives, so that nothing jumps. Without a path, nothing is requested.
 */
export function usePolled<Answer>(path: string | undefined, everyMs: number): Polled<Answer> {
  const state = useSignal<Omit<Polled<Answer>, "retry">>(startOf<Answer>(path));
  const retry = useSignal(0);
  // A new value of `retry` asks again.
  useEffect(() => {
    if (path === undefined) return;
    const cached = known.get(path);
    if (cached !== undefined)
      state.value = { ...state.value, answer: cached.answer as Answer, receivedMs: cached.receivedMs };
    return poll<Answer>(path, everyMs, (change) => {
      state.value = { ...state.value, ...change };
    });
  }, [path, everyMs, retry.value]);
  return {
    ...state.value,
    retry: () => {
      retry.value++;
    },
  };
}

function startOf<Answer>(path: string | undefined): Omit<Polled<Answer>, "retry"> {
  const cached = path === undefined ? undefined : known.get(path);
  return {
    answer: cached?.answer as Answer | undefined,
    receivedMs: cached?.receivedMs ?? 0,
    askedMs: undefined,
    error: undefined,
  };
}

/** Returns a function that ends the requests. */
function poll<Answer>(
  path: string,
  everyMs: number,
  onChange: (change: Partial<Omit<Polled<Answer>, "retry">>) => void,
): () => void {
  const abort = new AbortController();
  let timer: Timer | undefined;
  let isAsking = false;
  const ask = async (): Promise<void> => {
    if (isAsking || document.hidden || abort.signal.aborted) return;
    isAsking = true;
    timer?.cancel();
    onChange({ askedMs: browserClock.wallMs() });
    try {
      const answer = await get<Answer>(path, abort.signal);
      if (abort.signal.aborted) return;
      const receivedMs = browserClock.wallMs();
      remember(path, answer, receivedMs);
      onChange({ answer, receivedMs, askedMs: undefined, error: undefined });
    } catch (error) {
      if (abort.signal.aborted) return;
      // After other failures, the last answer stays visible.
      if (isDenied(error)) known.delete(path);
      onChange({ error, askedMs: undefined, ...(isDenied(error) && { answer: undefined }) });
    } finally {
      isAsking = false;
      timer = browserClock.after(everyMs, () => void ask());
    }
  };
  const onVisible = (): void => void ask();
  document.addEventListener("visibilitychange", onVisible);
  void ask();
  return () => {
    abort.abort();
    timer?.cancel();
    document.removeEventListener("visibilitychange", onVisible);
  };
}
