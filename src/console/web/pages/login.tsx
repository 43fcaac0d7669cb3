import { useSignal } from "@preact/signals";
import { useEffect, useLayoutEffect, useRef } from "preact/hooks";
import type { LoginRequest, SessionAnswer } from "../../api/messages.ts";
import { Choice } from "../parts/choice.tsx";
import { Logo } from "../parts/logo.tsx";
import { NeedsHttps } from "../parts/needs-https.tsx";
import { messageOf, RequestError } from "../shell/requests.ts";
import { beginRedirect, logIn, logOut, redirectError } from "../shell/session.ts";

const WAYS = [
  { value: "password", text: "Password" },
  { value: "token", text: "Token" },
] as const;
type Way = (typeof WAYS)[number]["value"];

/** Takes the place of the whole console. The address stays, so a shared link opens after the login. */
export function Login({ session: { state, authMode, needsHttps, provider } }: { readonly session: SessionAnswer }) {
  const way = useSignal<Way>("password");
  useEffect(() => {
    document.title = "Log in · Quire";
  }, []);
  return (
    <main class="login">
      <p class="brand">
        <Logo />
        Quire
      </p>
      <header class="page-head">
        <h1>Log in</h1>
        {!needsHttps && (
          <Choice
            label="Log in with"
            options={WAYS}
            value={way.value}
            onChange={(value) => {
              way.value = value;
            }}
          />
        )}
      </header>
      {state === "ended" && (
        <p class="note" role="status">
          Your session has ended. Log in again to continue.
        </p>
      )}
      {provider !== undefined && !needsHttps && <WithProvider provider={provider} />}
      {needsHttps ? <NeedsHttps /> : <LoginForm key={way.value} way={way.value} />}
      {authMode === "optional" && <WithoutLogin />}
    </main>
  );
}

const WithProvider = ({ provider }: { readonly provider: string }) => (
  <>
    <button type="button" class="primary" onClick={() => void beginRedirect()}>
      Continue with {provider}
    </button>
    {redirectError.value !== undefined && (
      <p class="note bad" role="alert">
        {explain(redirectError.value, "token")}
      </p>
    )}
    <p class="muted">Or use a password or a token of this cluster:</p>
  </>
);

/** A logout removes the cookie of an ended session. */
function WithoutLogin() {
  const error = useSignal<string | undefined>(undefined);
  const leave = (): void =>
    void logOut().catch((thrown: unknown) => {
      error.value = messageOf(thrown);
    });
  return (
    <p>
      <button type="button" class="link" onClick={leave}>
        Continue without a login
      </button>{" "}
      <span role="status">{error.value}</span>
    </p>
  );
}

function explain(thrown: unknown, way: Way): string {
  const reason = thrown instanceof RequestError ? thrown.reason : "";
  if (reason === "CREDENTIALS_REFUSED" && way === "password") return "The user name or the password is wrong.";
  const message = messageOf(thrown);
  return `${message.charAt(0).toUpperCase()}${message.slice(1)}${message.endsWith(".") ? "" : "."}`;
}

/** The values are read from the form when it is sent, because password managers fill fields without events. */
function requestOf(form: HTMLFormElement, way: Way): LoginRequest {
  const values = new FormData(form);
  const text = (name: string): string => String(values.get(name) ?? "");
  return way === "password"
    ? { user: text("username").trim(), password: text("password") }
    : { token: text("token").replace(/^\s*Bearer\s|\s/gi, "") };
}

function LoginForm({ way }: { readonly way: Way }) {
  const form = useRef<HTMLFormElement>(null);
  const error = useSignal<string | undefined>(undefined);
  const isBusy = useSignal(false);
  // An ordinary effect runs after the next paint, and could take the focus from a user who is already typing the
  // password.
  useLayoutEffect(() => form.current?.querySelector("input")?.focus(), []);
  const send = async (element: HTMLFormElement): Promise<void> => {
    isBusy.value = true;
    error.value = undefined;
    try {
      await logIn(requestOf(element, way));
    } catch (thrown) {
      error.value = explain(thrown, way);
      isBusy.value = false;
      const secret = element.querySelector<HTMLInputElement>("input[type=password]");
      secret?.focus();
      secret?.select();
    }
  };
  const described = error.value === undefined ? {} : { "aria-describedby": "login-error" };
  return (
    <form
      ref={form}
      method="post"
      onSubmit={(event) => {
        event.preventDefault();
        if (!isBusy.value) void send(event.currentTarget);
      }}
    >
      {way === "password" ? (
        <>
          <label>
            User name
            <input
              id="username"
              name="username"
              type="text"
              autocomplete="username"
              autocapitalize="none"
              spellcheck={false}
              required
            />
          </label>
          <label>
            Password
            <input
              id="password"
              name="password"
              type="password"
              autocomplete="current-password"
              required
              {...described}
            />
          </label>
        </>
      ) : (
        <label>
          API token or JWT
          <input id="token" name="token" type="password" autocomplete="off" required {...described} />
        </label>
      )}
      {error.value !== undefined && (
        <p id="login-error" class="note bad" role="alert">
          {error.value}
        </p>
      )}
      <button type="submit" class="primary">
        {isBusy.value ? "Logging in…" : "Log in"}
      </button>
    </form>
  );
}
