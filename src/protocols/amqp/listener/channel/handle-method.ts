import type { Method } from "../codec/methods.ts";
import { AmqpException } from "../reply-codes.ts";
import type { ChannelPort, Handled } from "./channel-port.ts";

export const isSettlement = (kind: string): boolean =>
  kind === "basic.ack" || kind === "basic.nack" || kind === "basic.reject";

/** Whether a method counts for the quota of requests. Messages have quotas of their own. */
export const isRequest = (kind: string): boolean => !isSettlement(kind) && kind !== "basic.cancel-ok";

/** Passes a method to the part that serves it. @throws AmqpException */
export function handleMethod(port: ChannelPort, method: Method): Handled {
  const { declaring, consuming, publishing } = port.parts;
  switch (method.kind) {
    case "basic.ack":
    case "basic.nack":
    case "basic.reject":
    case "basic.qos":
    case "basic.consume":
    case "basic.cancel":
    case "basic.recover":
    case "basic.recover-async":
      return consuming.handle(method);
    case "basic.get":
      // A message without acknowledgement would be lost.
      return port.isOpen ? consuming.handle(method) : undefined;
    case "exchange.declare":
    case "exchange.delete":
    case "exchange.bind":
    case "exchange.unbind":
    case "queue.declare":
    case "queue.bind":
    case "queue.unbind":
    case "queue.purge":
    case "queue.delete":
      return declaring.handle(method);
    case "confirm.select":
    case "tx.select":
    case "tx.commit":
    case "tx.rollback":
      return publishing.handle(method);
    case "channel.flow":
      if (!method.active) throw new AmqpException("NOT_IMPLEMENTED", "active=false");
      return void port.send({ kind: "channel.flow-ok", active: true });
    case "access.request":
      return void port.send({ kind: "access.request-ok", ticket: 1 });
    // Some clients answer the broker's `basic.cancel`.
    case "basic.cancel-ok":
      return undefined;
    default:
      throw new AmqpException("COMMAND_INVALID", `a client cannot send '${method.kind}' on a channel`);
  }
}
