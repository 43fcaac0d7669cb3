import type { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { Counter } from "../../../../base/ports.ts";
import type { PartyLog } from "../../../../server/routing/traffic/party-log.ts";
import type { NameAccess } from "../../../../server/security/name-access.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import type { Device } from "../../state/sessions/steps.ts";
import type { CoordinatorParts } from "../coordinator/coordinators.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import type { SessionClient } from "../session-port.ts";
import type { CoordinatorLine } from "./coordinator-line.ts";
import type { FanOut } from "./fan-out.ts";
import type { SourceWaitlists } from "./source-waitlists.ts";
import type { Stalls } from "./stalls.ts";
import type { SysReporter } from "./sys-reporter.ts";
import type { UnservedRequests } from "./unserved-requests.ts";

/** What the connections of a broker share. */
export interface HostParts {
  readonly routing: MqttRouting<CoordinatorParts>;
  readonly fanOut: FanOut;
  readonly waitlists: SourceWaitlists;
  readonly stalls: Stalls;
  readonly sys: SysReporter;
  readonly unserved: UnservedRequests;
  readonly shortenedDeliveries: Counter;
  /** See `mqttLimits.publishingBytesPerBroker`, `queuedPerBroker` and `largeSessionBytesPerBroker`. */
  readonly memory: { publishingBytes: number; queued: number; largeSessionBytes: number };
  /** The PUBLISH packets since the start of the broker, by QoS. */
  readonly traffic: Record<"received" | "delivered", [number, number, number]>;
  /** Returns the Quire topic of a source, or undefined after its deletion. */
  topicOf(source: ReplicaSetId): string | undefined;
  /** Returns the line to the coordinator of a client id or a shared filter. */
  lineOf(key: string): CoordinatorLine;
}

/** What the parts of one connection's session share. */
export interface SessionParts {
  readonly host: HostParts;
  readonly client: SessionClient;
  readonly call: SessionCall;
  readonly access: NameAccess;
  readonly clientId: string;
  /** Counts the messages of the session for their Quire topics. */
  readonly log: PartyLog;
  readonly inflightMax: number;
  readonly queuedMax: number;
  readonly line: CoordinatorLine;
  readonly connectionId: number;
  /** The coordinator's time minus this broker's monotonic time, if this broker's time was behind at CONNECT. */
  readonly coordinatorOffsetMs: number | undefined;
  /** The epoch in which the session began, and that of the connection. */
  readonly serial: number;
  readonly epoch: number;
  /** An earlier connection may have sent the in-flight messages up to this serial. */
  readonly repeatsThrough: number;
  /**
   * Whether the coordinator keeps the subscriptions and packet ids. Otherwise they end with the connection, and only
   * this broker has them.
   */
  readonly isStored: boolean;
  /** The connection's will, until a message on its MQTT topic has settled the earlier wills of the device. */
  unsettledWill: { readonly name: string; readonly device: Device } | undefined;
  /** Whether the client may be called. */
  readonly isRunning: boolean;
  readonly hasEnded: boolean;
  /** Ends the connection. */
  end(why: QuireError): void;
}
