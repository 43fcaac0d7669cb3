import type { ComponentChildren } from "preact";
import type { MqttMappings } from "../../../client/index.js";
import { isInUse } from "../../../protocols/amqp/web/amqp-model.js";
import type { AmqpAnswer } from "../../api/messages.js";
import { formatClock } from "../model/format.js";
import { Logo } from "../parts/logo.js";
import { toast } from "../parts/toast.js";
import { cluster } from "./cluster.js";
import { showKeys } from "./keyboard.js";
import { usePolled } from "./polled.js";
import { isDark, theme, zone } from "./preferences.js";
import { messageOf } from "./requests.js";
import { DESCRIBE_CLUSTER, lacks, onSchemas } from "./rights.js";
import { route } from "./route.js";
import { logOut, session } from "./session.js";

const PROTOCOL_POLL_MS = 30_000;

const ICONS: Readonly<Record<string, string>> = {
  overview: "M3 13h4l3-8 4 14 3-6h4",
  topics: "M4 6h16M4 12h16M4 18h16",
  groups: "M9 11a3.5 3.5 0 1 0 0-7 3.5 3.5 0 0 0 0 7Zm-6 9c0-3.5 2.5-6 6-6s6 2.500 6 6M16 4.500a3.500 3.500 0 0 1 0 6M18 14.500c2 .8 3 2.800 3 5.500",
  queues: "M4 7v10M9 7v10M14 12h7M18 9l3 3-3 3",
  amqp: "M3 12h6l5-7h7M9 12h12M9 12l5 7h7",
  mqtt: "M5 19h.01M5 12a7 7 0 0 1 7 7M5 5a14 14 0 0 1 14 14",
  transactions: "M8 4H4v16h4M16 4h4v16h-4M8.500 12l2.500 3 4.500-6",
  connections: "M9 3v5M15 3v5M6 8h12v3a6 6 0 0 1-12 0zM12 17v4",
  brokers: "M4 5h16v6H4zM4 13h16v6H4zM8 8h.01M8 16h.01",
  schemas: "M6 3h8l4 4v14H6zM9 12h6M9 16h6",
  access: "M5 11h14v9H5zM8 11V8a4 4 0 0 1 8 0v3M12 15v1",
  playground: "M7 4v16l13-8z",
};

const Icon = ({ name }: { readonly name: string }) => (
  <svg viewBox="0 0 24 24" width="20" height="20" aria-hidden="true">
    <path d={ICONS[name]} />
  </svg>
);

function Item({ href, icon, children }: { readonly href: string; readonly icon: string; readonly children: ComponentChildren }) {
  const isHere = `/${route.value.segments[0] ?? ""}` === href;
  return (
    <li>
      <a href={href} {...(isHere && { "aria-current": "page" })}>
        <Icon name={icon} />
        <span>{children}</span>
      </a>
    </li>
  );
}

function MqttItem() {
  const { answer } = usePolled<MqttMappings>("/mqtt/mappings", PROTOCOL_POLL_MS);
  if (!answer?.version && !answer?.defaultPartitions && route.value.segments[0] !== "mqtt") return null;
  return (
    <Item href="/mqtt" icon="mqtt">
      MQTT
    </Item>
  );
}

export function Navigation() {
  const { answer } = cluster.value;
  const hasAmqp = usePolled<AmqpAnswer>("/amqp", PROTOCOL_POLL_MS).answer?.vhosts.some(isInUse) === true;
  const critical = answer?.problems.some(({ severity }) => severity === "critical");
  return (
    <nav class="navigation" aria-label="Console">
      <div class="pinned">
        <a class="brand" href="/">
          <Logo />
          Quire
        </a>
        <ul>
          <Item href="/" icon="overview">
            Overview
            {answer !== undefined && answer.problemCount > 0 && (
              <span class={`badge ${critical ? "bad" : "warning"}`}>
                {answer.problemCount}
                <span class="unseen">{answer.problemCount === 1 ? " problem" : " problems"}</span>
              </span>
            )}
          </Item>
          <Item href="/topics" icon="topics">
            Topics
          </Item>
          <Item href="/groups" icon="groups">
            Groups
          </Item>
          <Item href="/queues" icon="queues">
            Queues
          </Item>
          {(hasAmqp || route.value.segments[0] === "amqp") && (
            <Item href="/amqp" icon="amqp">
              AMQP
            </Item>
          )}
          {!lacks(DESCRIBE_CLUSTER) && (
            <>
              <MqttItem />
              <Item href="/transactions" icon="transactions">
                Transactions
              </Item>
              <Item href="/connections" icon="connections">
                Connections
              </Item>
              <Item href="/brokers" icon="brokers">
                Brokers
              </Item>
            </>
          )}
          {!lacks(onSchemas("read")) && (
            <Item href="/schemas" icon="schemas">
              Schemas
            </Item>
          )}
          <Item href="/access" icon="access">
            Access
          </Item>
          {answer?.playground === true && (
            <Item href="/playground" icon="playground">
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
      <button type="button" onClick={() => void logOut().catch((error: unknown) => toast(`You are still logged in. ${messageOf(error)}`))}>
        Log out
      </button>
    </div>
  );
}

/** The user, the broker that answers, the time, and the choices of this browser. */
export function Footer() {
  const { answer } = cluster.value;
  return (
    <footer class="status">
      <Account />
      {answer !== undefined && (
        <p>
          Broker {answer.answeredBy} · {formatClock(answer.measuredMs, zone.value)}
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
