/**
 * Who is logged in. When that changes, the document is loaded again, so that nothing of one user stays in the page for
 * the next.
 */
import { signal } from "@preact/signals";
import { useEffect, useLayoutEffect } from "preact/hooks";
import type { LoginRequest, RedirectAnswer, SessionAnswer } from "../../api/messages.ts";
import { usePolled } from "./polled.ts";
import { post, refusals } from "./requests.ts";

const POLL_MS = 5_000;

/** Undefined until the server has answered. */
export const session = signal<SessionAnswer | undefined>(undefined);

/** Keeps `session` up to date. Only the root of the page calls it. */
export function useSession(): { readonly answer: SessionAnswer | undefined; readonly error: unknown } {
  const hasLogins = session.value?.authMode !== "off" || refusals.value > 0;
  const { answer, error, retry } = usePolled<SessionAnswer>(hasLogins ? "/session" : undefined, POLL_MS);
  useEffect(() => {
    if (refusals.value > 0) retry();
  }, [refusals.value]);
  useLayoutEffect(() => {
    if (answer === undefined) return;
    const before = session.peek();
    const rights = answer.rights ?? before?.rights;
    if (before !== undefined && before.user !== answer.user) location.reload();
    else session.value = { ...answer, ...(rights !== undefined && { rights }) };
  }, [answer]);
  return { answer: session.value, error };
}

/** @throws RequestError */
export async function logIn(request: LoginRequest): Promise<void> {
  await post("/login", request);
  if (location.pathname === "/login") location.replace("/");
  else location.reload();
}

/** Why the login at the OpenID Connect provider has failed. */
export const redirectError = signal<unknown>(undefined);

/** Leaves for the provider's login page. */
export async function beginRedirect(): Promise<void> {
  redirectError.value = undefined;
  try {
    location.assign(
      (await post<RedirectAnswer>("/login/redirect", { path: location.pathname + location.search })).location,
    );
  } catch (thrown) {
    redirectError.value = thrown;
  }
}

/**
 * Logs in with the code from the provider's redirect. Returns whether that has succeeded, in which case another
 * document is loading.
 */
export async function finishRedirect(): Promise<boolean> {
  const query = location.search;
  // The code must not stay in the browser's history.
  history.replaceState(null, "", "/login");
  try {
    location.replace((await post<RedirectAnswer>("/login/callback", { query })).location);
    return true;
  } catch (thrown) {
    redirectError.value = thrown;
    return false;
  }
}

/** @throws RequestError */
export async function logOut(): Promise<void> {
  await post("/logout");
  location.replace("/");
}

// The button "Back" can restore a document with all its data, also after a logout.
addEventListener("pageshow", ({ persisted }) => {
  if (persisted && session.peek()?.authMode !== "off") location.reload();
});
