import { assert } from "../../../base/assert.ts";
import type { BytePipe, BytePipeEvents, OpenBytePipe } from "../../../base/byte-pipe.ts";
import { QuireError } from "../../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import type { Clock, Timer } from "../../../base/ports.ts";
import { leaderUnknown, notConnected } from "../../../base/refusals.ts";
import type { BrokerInfo, ClusterView } from "../../../core/cluster/view.ts";
import { otherBroker } from "../remote-broker.ts";
import { type AcceptLine, type Line, type LineEvents, Pipe } from "./pipe.ts";

interface LinesOptions {
  readonly view: ClusterView;
  readonly clock: Clock;
  pipeTo(broker: BrokerInfo): OpenBytePipe;
}

/**
 * Opens the streams of one kind. The broker may be this one. No event is called before a method returns, and a failure
 * to open is the event `ended`.
 */
export interface Dial {
  /** The line also ends when the view names another leader, because a replaced leader may not know it yet. */
  toLeader(partition: ReplicaSetId, greeting: unknown, events: LineEvents): Line;
  toBroker(nodeId: NodeId, greeting: unknown, events: LineEvents): Line;
}

/**
 * `partition` is null after `toBroker`. Must not use the line before it has returned.
 *
 * @throws QuireError to refuse the line
 */
export type ServeLine = (partition: ReplicaSetId | null, greeting: unknown, line: Line) => LineEvents;

export const brokerStops = (): QuireError =>
  new QuireError("SHUTTING_DOWN", "the broker stops; connect to another one", { retryAfterMs: 100 });

/**
 * Opens lines to the leaders of partitions, and accepts those of other brokers. All lines to one broker share a pipe.
 */
export class Lines {
  readonly #options: LinesOptions;
  readonly #servers = new Map<string, ServeLine>();
  readonly #dialled = new Map<NodeId, Pipe>();
  readonly #accepted = new Set<Pipe>();
  #isClosed = false;

  constructor(options: LinesOptions) {
    this.#options = options;
  }

  serve(kind: string, serve: ServeLine): Dial {
    assert(!this.#servers.has(kind), `the stream ${kind} is defined once`);
    this.#servers.set(kind, serve);
    return {
      toLeader: (partition, greeting, events) => this.open(partition, kind, greeting, events),
      toBroker: (nodeId, greeting, events) => this.#openTo(nodeId, kind, greeting, events),
    };
  }

  /** See `Dial.toLeader`. */
  open(partition: ReplicaSetId, kind: string, greeting: unknown, events: LineEvents): Line {
    const { view, clock } = this.#options;
    const leader = view.seekLeader(partition)?.nodeId;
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
    }, view.partitionOf(partition)?.topic.name);
    return {
      send: line.send,
      close(why) {
        isOpen = false;
        unwatch();
        line.close(why);
      },
    };
  }

  #openTo(nodeId: NodeId, kind: string, greeting: unknown, events: LineEvents): Line {
    const { view, clock } = this.#options;
    const pipe =
      this.#isClosed || !view.isAlive(nodeId) ? undefined : (this.#dialled.get(nodeId) ?? this.#dial(nodeId));
    return (
      pipe?.open(kind, [null, greeting], events) ??
      refusedLine(clock.after(0, () => events.ended(notConnected(nodeId))))
    );
  }

  /** Serves a pipe that another broker has opened. */
  accept(open: OpenBytePipe): void {
    const pipe: Pipe = new Pipe(open, this.#options.clock, this.#acceptLine, () => this.#accepted.delete(pipe));
    this.#accepted.add(pipe);
    if (this.#isClosed) pipe.close(brokerStops());
  }

  close(): void {
    this.#isClosed = true;
    for (const pipe of [...this.#dialled.values(), ...this.#accepted]) pipe.close(brokerStops());
  }

  readonly #acceptLine: AcceptLine = (kind, greeting, line) => {
    const serve = this.#servers.get(kind);
    if (serve === undefined || !Array.isArray(greeting))
      throw new QuireError("UNSUPPORTED", `this broker does not know the request ${kind}; upgrade it`);
    return serve(greeting[0], greeting[1], line);
  };

  #dial(nodeId: NodeId): Pipe | undefined {
    const { view, clock, pipeTo } = this.#options;
    const other = otherBroker(view, nodeId);
    const open = nodeId === view.self ? this.#openToSelf : other && pipeTo(other);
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
    const { view } = this.#options;
    const found = view.partitionOf(partition);
    if (found === undefined)
      return new QuireError("TOPIC_NOT_FOUND", `broker ${view.self} knows no topic with the replica set ${partition}`);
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
