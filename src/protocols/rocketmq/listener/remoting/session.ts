import { hostOf } from "../../../../base/address.ts";
import { InvariantError } from "../../../../base/assert.ts";
import { QuireError, toQuireError } from "../../../../base/errors.ts";
import { limits } from "../../../../base/limits.ts";
import { onAbort } from "../../../../base/on-abort.ts";
import type { ClientSession } from "../../../../server/listener/client-session.ts";
import type { SessionCall } from "../../../../server/security/session-call.ts";
import { type Answer, type Fields, RequestCode, ResponseCode } from "./command.ts";
import { Connection, type ConnectionOptions, type Running } from "./connection.ts";
import type { HandlerRow, Peer, RemotingEdge } from "./edge.ts";
import { decodeFrame, encodeFrame, type Frame, FrameFlag, type HeaderForm } from "./frame.ts";
import { hostBytesOf } from "./host-bytes.ts";
import { FinalRefusal, RemotingRefusal, refusalOf } from "./refusal.ts";
import type { Reports } from "./reports.ts";
import { SignedLogin } from "./signed-login.ts";

const REQUEST_MS = 30_000;
const ONE_REQUEST = { requestsPerSecond: 1 };
/** The bodies of all other requests become objects, which need many times their size. */
const WITH_MESSAGES: readonly number[] = [
  RequestCode.SEND_MESSAGE,
  RequestCode.SEND_MESSAGE_V2,
  RequestCode.SEND_BATCH_MESSAGE,
  RequestCode.SEND_REPLY_MESSAGE,
  RequestCode.SEND_REPLY_MESSAGE_V2,
];

export interface SessionParts {
  readonly edge: RemotingEdge;
  readonly handlers: Readonly<Record<number, HandlerRow>>;
  readonly reports: Reports;
}

/** The requests of one connection: their login, their quota, their handler and their answer. */
export class Session implements Peer {
  readonly connection: Connection;
  readonly localHost: Buffer | undefined;
  version = 0;
  language = "";
  clientId = "";
  readonly #parts: SessionParts;
  readonly #client: ClientSession;
  readonly #login: SignedLogin;
  readonly #states = new Map<unknown, unknown>();
  #form: HeaderForm = "json";
  #opaque = 0;

  constructor(parts: SessionParts, options: Omit<ConnectionOptions, "start">) {
    const { localAddress = "", localPort } = options.socket;
    this.localHost = hostBytesOf(`${localAddress.replace(/^::ffff:/, "")}:${localPort}`);
    this.#parts = parts;
    this.#client = options.session;
    this.#login = new SignedLogin(options.session.login);
    this.connection = new Connection({ ...options, start: (frame, running) => this.#start(frame, running) });
  }

  get address(): string {
    return this.#client.address;
  }

  get closed(): AbortSignal {
    return this.#client.closed;
  }

  get isLagging(): boolean {
    return this.connection.isLagging;
  }

  send(code: number, fields: Fields, body?: Buffer): boolean {
    if (!this.connection.isOpen || this.isLagging) return false;
    this.#opaque = (this.#opaque + 1) | 0;
    this.connection.write(
      encodeFrame(this.#form, { code, opaque: this.#opaque, flag: FrameFlag.oneWay, fields, body }),
    );
    return true;
  }

  hold(until: Promise<unknown> | undefined): void {
    if (until !== undefined) this.connection.hold(until);
  }

  close(why: Error): void {
    this.connection.close(why);
  }

  onClose(closed: (isByClient: boolean) => void): () => void {
    return onAbort(this.closed, () => closed(this.connection.isClosedByClient));
  }

  state<State>(create: (peer: Peer) => State): State {
    return this.#states.getOrInsertComputed(create, () => create(this)) as State;
  }

  openCall(name: string, signal = this.#client.signal): SessionCall {
    return this.#client.call(name, { clientId: this.clientId, timeoutMs: Number.POSITIVE_INFINITY, signal });
  }

  /** @throws ConnectionRefusal */
  #start(bytes: Buffer, running: Running): void {
    const frame = decodeFrame(bytes);
    // Some clients answer the broker's one-way commands.
    if (frame.isResponse) return this.connection.finish(running);
    this.#form = frame.form;
    this.version = frame.version;
    this.language = frame.language;
    const row = this.#parts.handlers[frame.code] ?? unsupported;
    const login = this.#login.check(frame, this.clientId);
    if (login === undefined) return void this.#run(frame, row, running);
    this.hold(
      login.then(
        () => void this.#run(frame, row, running),
        (thrown) => this.#refuse(frame, row, running, thrown),
      ),
    );
  }

  async #run(frame: Frame, row: HandlerRow, running: Running): Promise<void> {
    try {
      const call = this.#client.call(row.name, {
        clientId: this.clientId,
        timeoutMs: row.timeoutMs ?? REQUEST_MS,
        signal: row.outlivesClient ? this.connection.abandoned : this.#client.signal,
      });
      if (frame.body.length > limits.requestBytes && !WITH_MESSAGES.includes(frame.code)) throw tooLarge(frame);
      if (row.isLongPoll && !this.connection.beginPoll(running)) throw tooManyPolls();
      if (row.quota === "counts") call.charge(ONE_REQUEST);
      const turn = row.quota === undefined ? call.turn(ONE_REQUEST) : undefined;
      if (turn !== undefined) await turn;
      this.#answer(frame, row, await row.handle(this.#parts.edge, frame, call, this));
    } catch (thrown) {
      return this.#refuse(frame, row, running, thrown);
    }
    this.connection.finish(running);
  }

  #answer({ form, opaque, isOneWay }: Frame, { name }: HandlerRow, answer: Answer): void {
    const { code = ResponseCode.SUCCESS, remark, fields, body } = (this.isLagging && answer.whenLagging) || answer;
    this.#parts.reports.count(name, code);
    if (isOneWay) return;
    this.connection.write(encodeFrame(form, { code, opaque, flag: FrameFlag.response, remark, fields, body }));
  }

  #refuse(frame: Frame, row: HandlerRow, running: Running, thrown: unknown): void {
    const { reports } = this.#parts;
    const error = toQuireError(thrown);
    const refusal = refusalOf(error);
    const isSilent = row.failsSilently === true || row.failsSilently === frame.language;
    if (error.cause instanceof InvariantError) this.close(error);
    const isHidden = frame.isOneWay || isSilent || row === unsupported || row.logsRefusal?.(frame) === true;
    reports.log(hostOf(this.address), row.name, error, isHidden);
    if (isSilent && !(error instanceof FinalRefusal)) reports.count(row.name, refusal.code);
    else this.#answer(frame, row, refusal);
    this.connection.finish(running);
  }
}

const tooLarge = ({ body }: Frame): QuireError =>
  new RemotingRefusal(
    ResponseCode.INVALID_PARAMETER,
    `the body of the request has ${body.length} bytes; the limit is ${limits.requestBytes}: ` +
      "use fewer topics or queues in one client",
  );

const tooManyPolls = (): QuireError =>
  new QuireError("THROTTLED", "too many pulls of this connection wait for messages; use more consumer processes");

const REMEDIES: readonly { readonly codes: readonly number[]; readonly remedy: string }[] = [
  { codes: [12, 33], remedy: 'messages cannot be found by key or id; use "quire consume" with a filter' },
  { codes: [17, 215, 216], remedy: 'create and delete topics with "quire topic", or set rocketmq.autoCreateTopics' },
  {
    codes: [400, 401, 200_050, 200_051, 200_052, 200_053, 200_054, 200_055, 200_151],
    remedy: "POP consumers are not served; leave clientRebalance on, or use a gRPC consumer",
  },
];
const OTHERWISE = 'it serves producers and consumers, so administer it with the command "quire" or its console';

/** The row of all codes that the table of handlers lacks. */
const unsupported: HandlerRow = {
  name: "Unsupported",
  async handle(_edge, { code }) {
    const remedy = REMEDIES.find(({ codes }) => codes.includes(code))?.remedy ?? OTHERWISE;
    throw new RemotingRefusal(
      ResponseCode.REQUEST_CODE_NOT_SUPPORTED,
      `Quire does not support the request code ${code}: ${remedy}`,
    );
  },
};
