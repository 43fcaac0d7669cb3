import type { Clock } from "../../../base/ports.ts";
import type { ListenerParts, SocketListener } from "../../../server/listener/listener.ts";
import { Host } from "../service/host/host.ts";
import type { SysOptions } from "../service/host/sys-reporter.ts";
import type { MqttParts } from "../service/mqtt-parts.ts";
import type { MqttRouting } from "../service/mqtt-routing.ts";
import type { Sessions } from "../service/session-port.ts";
import { Connection } from "./connection/connection.ts";
import type { MqttEdge } from "./connection/mqtt-edge.ts";
import { Turn } from "./connection/turn.ts";

const LOGIN_MESSAGES = {
  credentialsRequired: "this broker requires a login; give the client a user name and a password, or a certificate",
  encryptionRequired:
    "the client has sent its password without TLS; " +
    "use mqtts:// or wss://, or set auth.allowPlaintext if the network encrypts",
};

export interface MqttListenerOptions
  extends Pick<ListenerParts, "port" | "sockets">,
    Pick<MqttEdge, "settings" | "hosts" | "sessions" | "random"> {
  readonly clock: Clock;
}

/** Makes this broker a host of connections. */
export function hostSessions(routing: MqttRouting<MqttParts>, sys: Omit<SysOptions, "summary">): Sessions {
  routing.mqtt.sessions ??= new Host(routing, { ...sys, summary: () => routing.mqtt.operator.summary() });
  return routing.mqtt.sessions;
}

/** Returns the server for MQTT clients. */
export function mqttListener({ port, sockets, clock, ...shared }: MqttListenerOptions): SocketListener {
  const edge: MqttEdge = { ...shared, budget: sockets.budget, turn: new Turn(clock) };
  return sockets.serve(port, { messages: LOGIN_MESSAGES, accept: (accepted) => new Connection(edge, accepted) });
}
