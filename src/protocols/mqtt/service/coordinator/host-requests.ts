import { QuireError } from "../../../../base/errors.ts";
import { abortable } from "../../../../base/waiting.ts";
import { toOutcome } from "../../../../server/routing/peer-outcome.ts";
import type { Line, LineEvents } from "../../../../server/routing/peers/pipe.ts";
import { isShared } from "../../model/names.ts";
import { type Cut, type HostStep, messagesOf, type Refusal, type StepOf } from "../../state/sessions/steps.ts";
import type { Connection, StoredSession } from "../../state/sessions/stored-session.ts";
import type { Answers, CoordinatorNote, HostNote } from "../coordinator-notes.ts";
import { expected } from "../retrying.ts";
import { connectOvertaken, coordinatorFull, evictionError } from "../session-refusals.ts";
import type { Coordination } from "./coordination.ts";
import type { Hosts } from "./hosts.ts";
import type { Matcher } from "./matcher.ts";
import type { OutboxRelay } from "./outbox-relay.ts";

export interface RequestParts extends Coordination {
  readonly hosts: Hosts;
  readonly matcher: Matcher;
  readonly outboxRelay: OutboxRelay;
}

/** Connections that begin closer together replace each other in any order. */
const OVERTAKEN_MS = 1_000;

/**
 * Serves the line of one host. An answer is read from the state when it is sent, so it fits between the other notes,
 * and a repeated request gets it too.
 */
export class HostRequests implements LineEvents {
  readonly #parts: RequestParts;
  readonly #host: string;
  readonly #line: Line;
  /**
   * The connections whose first step is not written yet. A host that gives one up meanwhile must not get it afterwards.
   */
  readonly #arriving = new Set<number>();

  constructor(parts: RequestParts, host: string, line: Line) {
    this.#parts = parts;
    this.#host = host;
    this.#line = line;
    parts.hosts.add(host, line);
  }

  receive(value: unknown): void {
    const [id, connectionId, request] = value as HostNote;
    const { writer, tables, hosts } = this.#parts;
    if (request.kind === "probed") return hosts.probed({ host: this.#host, seat: connectionId }, request.isOpen);
    const step: HostStep = Object.assign(request, { host: this.#host, seat: connectionId });
    const applied = (refusal: Refusal | undefined): void => this.#applied(id, step, refusal);
    switch (step.kind) {
      case "connect":
        return this.#connect(id, step, applied);
      case "join":
        this.#arriving.add(connectionId);
        return this.#subscribe(id, step, [step.filter]);
      case "subscribe":
        return this.#subscribe(
          id,
          { ...step, request: id },
          step.filters.flatMap(([filter]) => (isShared(filter) ? [] : [filter])),
        );
      case "disconnect":
      case "leave":
        this.#arriving.delete(connectionId);
        writer.write(step, applied);
        return hosts.left(step);
      case "acknowledge":
        return writer.write(step, applied, {
          mayLinger:
            step.released.length === 0 && !tables.ledger.isCrowded && hasRoom(tables.sessions.byConnection.get(step)),
        });
      default:
        return writer.write(step, applied);
    }
  }

  ended(): void {
    this.#parts.hosts.remove(this.#host, this.#line);
  }

  get #isOpen(): boolean {
    return this.#parts.hosts.has(this.#host, this.#line);
  }

  #connect(id: number, step: StepOf<"connect">, applied: (refusal: Refusal | undefined) => void): void {
    const { writer, tables, hosts } = this.#parts;
    const former = tables.sessions.byClientId.get(step.clientId);
    if (
      former?.connection === undefined ||
      !former.isOpenTo(step.user) ||
      tables.sessions.byConnection.get(step) === former
    )
      return writer.write(step, applied);
    if (isOvertaken(step, former, this.#parts.routing.time.now().earliestMs))
      return this.#answer(id, connectOvertaken());
    this.#arriving.add(step.seat);
    hosts.takeOver(former.connection, () => {
      if (this.#arriving.delete(step.seat) && this.#isOpen) writer.write(step, applied);
    });
  }

  #subscribe(id: number, step: StepOf<"subscribe" | "join">, filters: readonly string[]): void {
    const { writer, matcher, signal } = this.#parts;
    const commit = (cut: Cut): Promise<void> =>
      new Promise((resolve) => {
        if (!this.#isOpen || (step.kind === "join" && !this.#arriving.delete(step.seat))) return resolve();
        writer.write({ ...step, cut }, (refusal) => resolve(this.#applied(id, step, refusal)));
      });
    matcher
      .subscribe(filters, step.cut, (cut) => abortable(commit(cut), signal))
      .catch((thrown: unknown) => this.#answer(id, expected(thrown)));
  }

  #applied(id: number, step: HostStep, refusal: Refusal | undefined): void {
    const { tables, outboxRelay, hosts } = this.#parts;
    // A CONNECT may have arrived since the step was written.
    if (step.kind === "disconnect") hosts.left(step);
    if (step.kind === "release" && refusal !== "no seat") return this.#answer(id, refusal === undefined);
    if (refusal !== undefined) return this.#answer(id, errorOf(refusal, step));
    const answer = (): void => this.#answer(id, this.#answerTo(step));
    // The will of the former connection precedes CONNACK. Otherwise a retained "offline" could replace the client's
    // "online".
    if (step.kind === "connect") outboxRelay.after(tables.outbox.byClient.get(step.clientId), answer);
    else if (step.kind === "receive") {
      const received = tables.sessions.byConnection.get(step)?.received;
      const serials = messagesOf(step).map(({ packetId }) => received?.get(packetId) ?? 0);
      outboxRelay.after(serials, answer);
    } else answer();
  }

  #answerTo(step: HostStep): Answers[keyof Answers] | QuireError {
    const { sessions, groups } = this.#parts.tables;
    if (step.kind === "join") {
      const member = groups.byConnection.get(step);
      return member === undefined ? errorOf("no seat", step) : [...member.deliveries.values()];
    }
    if (step.kind !== "connect" && step.kind !== "subscribe" && step.kind !== "page" && step.kind !== "receive")
      return null;
    const session = sessions.byConnection.get(step);
    if (session === undefined) return errorOf("no seat", step);
    if (step.kind === "connect") return { ...connected(session), timeMs: this.#parts.routing.time.now().earliestMs };
    if (step.kind === "page") return session.scans?.get(step.filter) ?? null;
    if (step.kind === "receive")
      return messagesOf(step).every(({ packetId }) => session.received?.has(packetId))
        ? null
        : new QuireError("CONFLICT", "the topic of a message has changed; send it again");
    const filters = step.filters.map(([filter]) => filter);
    return {
      refused: filters.filter(
        (filter) => (session.shares?.get(filter) ?? session.subscriptionOf(filter)) === undefined,
      ),
      scans: filters.flatMap((filter) => session.scans?.get(filter) ?? []),
    };
  }

  #answer(id: number, answer: unknown): void {
    this.#line.send([
      "answer",
      id,
      answer instanceof QuireError ? toOutcome(answer) : { answer },
    ] satisfies CoordinatorNote);
  }
}

/**
 * A host that was cut off may pass on a CONNECT after its client has moved on. A connection that a wrong clock has
 * dated in the future refuses none.
 */
const isOvertaken = ({ arrivedMs }: StepOf<"connect">, { sinceMs }: StoredSession, nowMs: number): boolean =>
  arrivedMs !== undefined && arrivedMs + OVERTAKEN_MS < sinceMs && sinceMs <= nowMs;

const hasRoom = (session: StoredSession | undefined): boolean =>
  2 * (session?.inflightMessages?.size ?? 0) <= (session?.connection?.window ?? 0);

function connected({
  serial,
  connection,
  grants,
  inflightMessages,
  scans,
  received,
}: StoredSession): Omit<Answers["connect"], "timeMs"> {
  const { epoch, isPresent, repeatsThrough } = connection as Connection;
  return {
    session: serial,
    epoch,
    isPresent,
    repeatsThrough,
    grants,
    flights: [...(inflightMessages?.values() ?? [])],
    scans: [...(scans?.values() ?? [])],
    receivedIds: [...(received?.keys() ?? [])],
  };
}

function errorOf(refusal: Refusal, { kind }: HostStep): QuireError {
  if (refusal === "other user")
    return new QuireError(
      "PERMISSION_DENIED",
      "the session of this client id belongs to another user; " +
        "use another id, or let an administrator delete the session",
    );
  if (refusal !== "full") return evictionError("taken over");
  if (kind === "connect" || kind === "join") return coordinatorFull();
  return new QuireError(
    "THROTTLED",
    "too many messages of this session's coordinator wait for their topics or for acknowledgements; connect again",
  );
}
