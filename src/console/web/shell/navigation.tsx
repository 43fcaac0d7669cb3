import type { ComponentChildren } from "preact";
import { useContext } from "preact/hooks";
import { formatClock } from "../model/format.ts";
import { Logo } from "../parts/logo.tsx";
import { toast } from "../parts/toast.tsx";
import { cluster } from "./cluster.ts";
import { showKeys } from "./keyboard.tsx";
import { isDark, theme, zone } from "./preferences.ts";
import { Protocols } from "./protocol-pages.ts";
import { messageOf } from "./requests.ts";
import { DESCRIBE_CLUSTER, lacks, onSchemas } from "./rights.ts";
import { route } from "./route.ts";
import { logOut, session } from "./session.ts";

/** How often the item of a protocol asks whether the protocol is in use. */
export const PROTOCOL_POLL_MS = 30_000;

const ICONS = {
  overview: "M3 13h4l3-8 4 14 3-6h4",
  topics: "M4 6h16M4 12h16M4 18h16",
  groups:
    "M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7Zm-6 9c0-3.5 2.5-6 6-6s6 2.500 " +
    "6 6M16 4.500a3.500 3.500 0 0 1 0 6M18 14.500c2 .8 3 2.800 3 5.500",
  queues: "M4 7v10M9 7v10M14 12h7M18 9l3 3-3 3",
  transactions: "M8 4H4v16h4M16 4h4v16h-4M8.500 12l2.500 3 4.500-6",
  connections: "M9 3v5M15 3v5M6 8h12v3a6 6 0 0 1-12 0zM12 17v4",
  load: "M4 18a9 9 0 1 1 16 0M12 14l4-5",
  brokers: "M4 5h16v6H4zM4 13h16v6H4zM8 8h.01M8 16h.01",
  schemas: "M6 3h8l4 4v14H6zM9 12h6M9 16h6",
  access: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3M12 15v1",
  playground: "M7 4v16l13-8z",
};

/** `icon` is an SVG path in a box of 24 by 24. */
export function Item({
  href,
  icon,
  children,
}: {
  readonly href: string;
  readonly icon: string;
  readonly children: ComponentChildren;
}) {
  const isHere = `/${route.value.segments[0] ?? ""}` === href;
  return (
    <li>
      <a href={href} {...(isHere && { "aria-current": "page" })}>
        <svg viewBox="0 0 24 24" width="20" height="20" aria-hidden="true">
          <path d={icon} />
        </svg>
        <span>{children}</span>
      </a>
    </li>
  );
}

const BADGE_MAX = 99;

export function Navigation() {
  const { answer } = cluster.value;
  const protocols = useContext(Protocols);
  const critical = answer?.problems.some(({ severity }) => severity === "critical");
  return (
    <nav class="navigation" aria-label="Console">
      <div class="pinned">
        <a class="brand" href="/">
          <Logo />
          Quire
        </a>
        <ul>
          <Item href="/" icon={ICONS.overview}>
            Overview
            {answer !== undefined && answer.problemCount > 0 && (
              <span class={`badge ${critical ? "bad" : "warning"}`}>
                {answer.problemCount > BADGE_MAX ? `${BADGE_MAX}+` : answer.problemCount}
                <span class="unseen">{answer.problemCount === 1 ? " problem" : " problems"}</span>
              </span>
            )}
          </Item>
          <Item href="/topics" icon={ICONS.topics}>
            Topics
          </Item>
          <Item href="/groups" icon={ICONS.groups}>
            Groups
          </Item>
          <Item href="/queues" icon={ICONS.queues}>
            Queues
          </Item>
          {protocols.map(({ NavigationItem }) => NavigationItem && <NavigationItem />)}
          {!lacks(DESCRIBE_CLUSTER) && (
            <>
              <Item href="/transactions" icon={ICONS.transactions}>
                Transactions
              </Item>
              <Item href="/connections" icon={ICONS.connections}>
                Connections
              </Item>
              <Item href="/load" icon={ICONS.load}>
                Load
              </Item>
              <Item href="/brokers" icon={ICONS.brokers}>
                Brokers
              </Item>
            </>
          )}
          {!lacks(onSchemas("read")) && (
            <Item href="/schemas" icon={ICONS.schemas}>
              Schemas
            </Item>
          )}
          <Item href="/access" icon={ICONS.access}>
            Access
          </Item>
          {answer?.playground === true && (
            <Item href="/playground" icon={ICONS.playground}>
              Playground
            </Item>
          )}
        </ul>
        <Footer />
      </div>
    </nav>
  );
}

function Account() {
  const { user, authMode } = session.value ?? {};
  if (user === undefined)
    return authMode === "optional" ? (
      <a class="button account" href="/login">
        Log in
      </a>
    ) : null;
  return (
    <div class="account">
      <strong title={user}>
        <span class="unseen">Logged in as </span>
        <bdi>{user}</bdi>
      </strong>
      <button
        type="button"
        onClick={() => void logOut().catch((error: unknown) => toast(`You are still logged in. ${messageOf(error)}`))}
      >
        Log out
      </button>
    </div>
  );
}

/** The user, the broker that serves the page, the time, and the choices of this browser. */
export function Footer() {
  const { answer } = cluster.value;
  return (
    <footer class="status">
      <Account />
      {answer !== undefined && (
        <p>
          Broker {answer.servedBy ?? answer.answeredBy} · {formatClock(answer.measuredMs, zone.value)}
        </p>
      )}
      {session.value?.readOnly === true && <strong>Read-only</strong>}
      <div class="switches">
        <button
          type="button"
          title="Show times in UTC or in the time zone of this computer"
          onClick={() => {
            zone.value = zone.value === "UTC" ? "local" : "UTC";
          }}
        >
          {zone.value === "UTC" ? "UTC" : "Local time"}
        </button>
        <button
          type="button"
          aria-label={isDark.value ? "Use light colours" : "Use dark colours"}
          title={isDark.value ? "Use light colours" : "Use dark colours"}
          onClick={() => {
            theme.value = isDark.value ? "light" : "dark";
          }}
        >
          <svg viewBox="0 0 24 24" width="16" height="16" aria-hidden="true">
            <path d="M12 3a9 9 0 1 0 0 18z" fill="currentColor" />
            <circle cx="12" cy="12" r="9" />
          </svg>
        </button>
        <button type="button" aria-label="Show the keys" title="Keys" onClick={showKeys}>
          ?
        </button>
      </div>
    </footer>
  );
}
