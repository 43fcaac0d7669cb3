import type { ChildProcess } from "node:child_process";
import type { Socket } from "node:net";
import type { BrokerChannel, ToSupervisor } from "./machine-messages.ts";
import type { SharedPorts } from "./shared-ports.ts";
import type { UseRelay } from "./use-relay.ts";

export interface Shared {
  readonly ports: SharedPorts;
  readonly uses: UseRelay;
}

/** Lets the process of a broker take part in the shared ports and quotas until its channel closes. */
export function share(child: ChildProcess, { ports, uses }: Shared): void {
  // The connections on their way to the broker, oldest first. Node would never close one whose receiver has died.
  const unconfirmed: Socket[] = [];
  const channel: BrokerChannel = {
    send(message, socket, sent) {
      // A send fails only if the process is ending, which the events below handle.
      child.send(message, socket, { keepOpen: true }, () => sent?.());
      if (socket === undefined || message.kind !== "connection") return;
      unconfirmed.push(socket);
      channel.send({ kind: "confirm", address: message.address });
    },
  };
  child.on("message", (message: ToSupervisor) => {
    if (message.kind === "accepted") unconfirmed.shift()?.destroy();
    // A message may arrive after the channel has closed. The port would then stay open for ever.
    if (!child.connected) return;
    if (message.kind === "ready") uses.add(channel);
    else if (message.kind === "use") uses.report(channel, message.report);
    else if (message.kind === "serving") ports.setServing(channel, message.isServing);
    else if (message.kind === "listen") void ports.listen(channel, message.address);
    else if (message.kind === "accepted") ports.accepted(channel, message.address);
    else if (message.kind === "close") ports.close(channel, message.address);
  });
  for (const event of ["disconnect", "exit"]) {
    child.once(event, () => {
      ports.closeAll(channel);
      uses.remove(channel);
      for (const socket of unconfirmed.splice(0)) socket.destroy();
    });
  }
}
