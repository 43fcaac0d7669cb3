import type { BytePipe, BytePipeEvents, OpenBytePipe } from "../../../../base/byte-pipe.js";
import { QuireError } from "../../../../base/errors.js";
import type { NodeId, ReplicaSetId } from "../../../../base/ids.js";
import type { Timer } from "../../../../base/ports.js";
import { leaderUnknown, notConnected } from "../../../../base/refusals.js";
import { otherBroker } from "../../../../server/routing/remote-broker.js";
import type { MqttRouting } from "../mqtt-routing.js";
import { type AcceptLine, type Line, type LineEvents, Pipe } from "./pipe.js";

/** Must not use the line before it has returned. @throws QuireError to refuse the line */
export type ServeLine = (partition: ReplicaSetId, greeting: unknown, line: Line) => LineEvents;

export const brokerStops = (): QuireError => new QuireError("SHUTTING_DOWN", "the broker stops; connect to another one", { retryAfterMs: 100 });

/** Opens lines to the leaders of partitions, and accepts those of other brokers. All lines to one broker share a pipe. */
export class Lines {
  readonly #routing: MqttRouting;
  readonly #servers = new Map<string, ServeLine>();
  readonly #dialled = new Map<NodeId, Pipe>();
  readonly #accepted = new Set<Pipe>();
  #isClosed = false;

  constructor(routing: MqttRouting) {
    this.#routing = routing;
  }

  serve(kind: string, serve: ServeLine): void {
    this.#servers.set(kind, serve);
  }

  /** The line also ends when the view names another leader, because a replaced leader may not know it yet. No event is called before this returns. */
  open(partition: ReplicaSetId, kind: string, greeting: unknown, events: LineEvents): Line {
    const { view, clock } = this.#routing;
    const leader = view.leader(partition)?.nodeId;
    const pipe = leader === undefined || this.#isClosed ? undefined : (this.#dialled.get(leader) ?? this.#dial(leader));
    if (pipe === undefined) return refusedLine(clock.after(0, () => events.ended(this.#noLeader(partition))));
    let isOpen = true;
    const ended = (why: QuireError): void => {
      isOpen = false;
      unwatch();
      events.ended(why);
    };
    const line = pipe.open(kind, [partition, greeting], { receive: events.receive, ended });
    const unwatch = view.watch(() => {
      // The view also calls a watcher that an earlier one has removed, for example by ending the pipe to a dead broker.
      if (!isOpen || view.leader(partition)?.nodeId === leader) return;
      line.close();
      ended(this.#noLeader(partition));
    });
    return {
      send: line.send,
      close(why) {
        isOpen = false;
        unwatch();
        line.close(why);
      },
    };
  }

  /** Like `open`, for a request that concerns a broker and no partition. */
  openTo(nodeId: NodeId, kind: string, greeting: unknown, events: LineEvents): Line {
    const { view, clock } = this.#routing;
    const pipe = this.#isClosed || !view.isAlive(nodeId) ? undefined : (this.#dialled.get(nodeId) ?? this.#dial(nodeId));
    return pipe?.open(kind, [null, greeting], events) ?? refusedLine(clock.after(0, () => events.ended(notConnected(nodeId))));
  }

  /** Serves a pipe that another broker has opened. */
  accept(open: OpenBytePipe): void {
    const pipe: Pipe = new Pipe(open, this.#routing.clock, this.#acceptLine, () => this.#accepted.delete(pipe));
    this.#accepted.add(pipe);
    if (this.#isClosed) pipe.close(brokerStops());
  }

  close(): void {
    this.#isClosed = true;
    for (const pipe of [...this.#dialled.values(), ...this.#accepted]) pipe.close(brokerStops());
  }

  readonly #acceptLine: AcceptLine = (kind, greeting, line) => {
    const serve = this.#servers.get(kind);
    if (serve === undefined || !Array.isArray(greeting)) throw new QuireError("UNSUPPORTED", `this broker does not know the request ${kind}; upgrade it`);
    return serve(greeting[0], greeting[1], line);
  };

  #dial(nodeId: NodeId): Pipe | undefined {
    const { view, clock, mqttBroker } = this.#routing;
    const other = otherBroker(view, nodeId);
    const open = nodeId === view.self ? this.#openToSelf : other && mqttBroker.pipeTo(other);
    if (open === undefined) return undefined;
    const pipe = new Pipe(open, clock, this.#acceptLine, () => this.#dialled.delete(nodeId));
    this.#dialled.set(nodeId, pipe);
    return pipe;
  }

  /** A pipe sends in a turn of its own, so the other end can be called directly. */
  readonly #openToSelf: OpenBytePipe = (near) => {
    let far = near;
    this.accept((events) => {
      far = events;
      return directPipe(near);
    });
    return directPipe(far);
  };

  #noLeader(partition: ReplicaSetId): QuireError {
    const { view } = this.#routing;
    const found = view.partitionOf(partition);
    if (found === undefined) return new QuireError("TOPIC_NOT_FOUND", `broker ${view.self} knows no topic with the replica set ${partition}`);
    return leaderUnknown(view.self, `${found.topic.name}/${found.partition.partition}`);
  }
}

const refusedLine = (refusal: Timer): Line => ({ send() {}, close: () => refusal.cancel() });

const directPipe = (to: BytePipeEvents): BytePipe => ({
  send(bytes, sent) {
    to.receive(bytes);
    sent();
  },
  close: () => to.ended(new QuireError("BROKER_UNREACHABLE", "the pipe is closed")),
});
