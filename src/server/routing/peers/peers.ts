import type { Permission } from "../../../base/access/access.ts";
import { assert, InvariantError } from "../../../base/assert.ts";
import type { OpenBytePipe, PipeRpc } from "../../../base/byte-pipe.ts";
import type { CallContext } from "../../../base/call-context.ts";
import { QuireError, toRefusal } from "../../../base/errors.ts";
import type { NodeId } from "../../../base/ids.ts";
import type { Clock } from "../../../base/ports.ts";
import { metadataNotRead } from "../../../base/refusals.ts";
import type { BrokerInfo, ClusterView, TopicPartition } from "../../../core/cluster/view.ts";
import type { Forwarder } from "../forwarder.ts";
import { mapSome } from "../map-some.ts";
import { fromOutcome, type Outcome, toOutcome } from "../peer-outcome.ts";
import type { RemoteBroker } from "../remote-broker.ts";
import { answerOverLine, askOverLine } from "./line-calls.ts";
import { type Dial, Lines, type ServeLine } from "./lines.ts";
import type {
  Ask,
  AskBroker,
  AskPartitions,
  BrokerCall,
  PartitionCall,
  PeerCall,
  PeerMessage,
  PeerRpc,
} from "./peer-call.ts";

/** Opens a pipe of bytes to another broker. */
export type DialPipe = (broker: BrokerInfo, rpc: PipeRpc) => OpenBytePipe;

export interface PeersOptions {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly dialPipe: DialPipe;
  readonly forwarder: Pick<Forwarder, "run" | "runEach" | "runAt">;
}

/** The part of a row that serves other brokers. */
type Served<Request> = Pick<BrokerCall<Request, unknown>, "needs" | "queueId" | "answer">;
type Named = Pick<BrokerCall<never, unknown>, "kind" | "rpc">;
type Remote = { readonly broker: RemoteBroker; readonly nodeId: NodeId };

/**
 * Carries the requests and streams between brokers. Every broker defines every kind when it starts, because any broker
 * may be in charge. Each `define` method takes the row of a kind, and returns the function that sends it.
 */
export class Peers {
  readonly #options: PeersOptions;
  readonly #rows = new Map<string, Served<unknown>>();
  readonly #rpcsWithQueueIds = new Set<PeerRpc>();
  readonly #pipeServers = new Map<PipeRpc, (pipe: OpenBytePipe) => void>();
  readonly #lines: Lines;
  /** Dials the lines of frequent requests. They have their own pipe, so that they never wait behind deliveries. */
  readonly #callLines: Lines;
  readonly #dialCall: Dial;

  constructor(options: PeersOptions) {
    this.#options = options;
    // The RPC bears the name of its first user.
    const pipeTo = this.pipe("MqttPipe", (pipe) => this.#lines.accept(pipe));
    this.#lines = new Lines({ ...options, pipeTo });
    this.#callLines = new Lines({ ...options, pipeTo });
    const serveCall = answerOverLine(options.clock, (rpc, request, call) => this.answer(rpc, request, call));
    this.#lines.serve("call", serveCall);
    this.#dialCall = this.#callLines.serve("call", serveCall);
  }

  define<Request extends object, Answer>(row: PeerCall<Request, Answer>): Ask<Request, Answer> {
    const { to } = row;
    const run = async (request: Request, call: CallContext, writes: boolean): Promise<Answer> => {
      this.#checkReady(row);
      return await this.#options.forwarder.run(call, {
        to: to === "controller" ? to : to(request),
        writes,
        ...this.#attemptsOf(row, request, call),
      });
    };
    return Object.assign((request: Request, call: CallContext) => run(request, call, isWrite(row, request)), {
      again: (request: Request, call: CallContext) => run(request, call, false),
      at: this.defineForBrokers(row),
    });
  }

  defineForBrokers<Request extends object, Answer>(row: BrokerCall<Request, Answer>): AskBroker<Request, Answer> {
    this.#serve(row, row);
    return async (nodeId, request, call) => {
      this.#checkReady(row);
      return await this.#options.forwarder.runAt(nodeId, call, {
        writes: isWrite(row, request),
        ...this.#attemptsOf(row, request, call),
      });
    };
  }

  /**
   * Defines a request that joins those for several partitions of one leader. A call has the field `requests`, and its
   * answer has an `Outcome` for each.
   */
  defineForPartitions<Request extends TopicPartition, Answer>(
    row: PartitionCall<Request, Answer>,
  ): AskPartitions<Request, Answer> {
    const { forwarder } = this.#options;
    const local = async (request: Request, call: CallContext): Promise<Answer> => await row.answer(request, call);
    const remote = async (to: Remote, requests: readonly Request[], call: CallContext) => {
      const isFrequent = row.isFrequent !== undefined && requests.every(row.isFrequent);
      const outcomes = (await this.#send(to, row, { requests }, { call, isFrequent })) as readonly Outcome[];
      return outcomes.map(fromOutcome) as (Answer | QuireError)[];
    };
    const writes = (requests: readonly Request[]): boolean => requests.some((request) => isWrite(row, request));
    this.#serve<{ readonly requests: readonly Request[] }>(row, {
      needs: ({ requests }) => requests.flatMap((request) => row.needs(request)),
      answer: ({ requests }, call) =>
        mapSome(
          requests,
          row.answersAtATime ?? requests.length,
          (request) => local(request, call).then((answer): Outcome => ({ answer }), refusedOutcome),
          call.lane,
        ),
    });
    return {
      one: async (request, call) => {
        this.#checkReady(row);
        const only = async (broker: RemoteBroker, nodeId: NodeId): Promise<Answer> => {
          const [outcome] = await remote({ broker, nodeId }, [request], call);
          if (outcome instanceof QuireError) throw outcome;
          return outcome as Answer;
        };
        return await forwarder.run(call, {
          to: request,
          writes: isWrite(row, request),
          local: () => local(request, call),
          remote: only,
        });
      },
      each: async (items, call) => {
        if (items.length > 0) this.#checkReady(row);
        const itemsPerCall = row.requestsPerCall(items);
        return await forwarder.runEach(call, {
          items,
          writes: writes(items),
          itemsPerCall,
          local: (request) => local(request, call),
          remote: (broker, requests, nodeId) => remote({ broker, nodeId }, requests, call),
        });
      },
      at: async (nodeId, requests, call) => {
        this.#checkReady(row);
        const all = () =>
          mapSome(requests, requests.length, (request) => local(request, call).catch(toRefusal), call.lane);
        return await forwarder.runAt(nodeId, call, {
          writes: writes(requests),
          local: all,
          remote: (broker) => remote({ broker, nodeId }, requests, call),
        });
      },
    };
  }

  /**
   * Defines a kind of stream. A broker that does not know the kind ends the stream with UNSUPPORTED. Nothing checks
   * permissions.
   */
  stream(kind: string, accept: ServeLine): Dial {
    return this.#lines.serve(kind, accept);
  }

  /**
   * Takes a whole RPC, for a stream with a framing of its own, such as AMQP's relay. Returns the function that opens
   * one.
   */
  pipe(rpc: PipeRpc, accept: (pipe: OpenBytePipe) => void): (broker: BrokerInfo) => OpenBytePipe {
    assert(!this.#pipeServers.has(rpc), `the pipe ${rpc} is defined once`);
    this.#pipeServers.set(rpc, accept);
    return (broker) => this.#options.dialPipe(broker, rpc);
  }

  /** Returns the function that serves the pipes that other brokers open, if there is one. */
  pipeServer(rpc: PipeRpc): ((pipe: OpenBytePipe) => void) | undefined {
    return this.#pipeServers.get(rpc);
  }

  /** Ends all streams, and refuses new ones. The user of a `pipe` closes it. */
  close(): void {
    this.#lines.close();
    this.#callLines.close();
  }

  /** Returns the permissions for a request of another broker. @throws QuireError UNSUPPORTED for an unknown kind */
  needs(rpc: PeerRpc, request: PeerMessage): readonly Permission[] {
    return this.#rowOf(rpc, request).needs(request);
  }

  /** Whether a row of the RPC has a `queueId`. */
  hasQueueIds(rpc: PeerRpc): boolean {
    return this.#rpcsWithQueueIds.has(rpc);
  }

  /** See `BrokerCall.queueId`. @throws QuireError UNSUPPORTED for an unknown kind */
  queueId(rpc: PeerRpc, request: PeerMessage): number | undefined {
    return this.#rowOf(rpc, request).queueId?.(request);
  }

  /**
   * Answers a request of another broker. JSON has no `undefined`, so an empty answer is null.
   *
   * @throws QuireError UNSUPPORTED for an unknown kind
   */
  async answer(rpc: PeerRpc, request: PeerMessage, call: CallContext): Promise<unknown> {
    return (await this.#rowOf(rpc, request).answer(request, call)) ?? null;
  }

  #attemptsOf<Request extends object, Answer>(row: BrokerCall<Request, Answer>, request: Request, call: CallContext) {
    const isFrequent = row.isFrequent === true;
    return {
      local: async (): Promise<Answer> => await row.answer(request, call),
      // The other broker answers with the same row.
      remote: (broker: RemoteBroker, nodeId: NodeId) =>
        this.#send({ broker, nodeId }, row, request, { call, isFrequent }) as Promise<Answer>,
    };
  }

  #send(
    { broker, nodeId }: Remote,
    row: Named,
    fields: object,
    { call, isFrequent }: { readonly call: CallContext; readonly isFrequent: boolean },
  ): Promise<unknown> {
    const { clock } = this.#options;
    const rpc = rpcOf(row);
    const request = { kind: row.kind, ...fields };
    return isFrequent && isOwn(call)
      ? askOverLine({ dial: this.#dialCall, clock }, nodeId, { rpc, request }, call)
      : broker.ask(rpc, request);
  }

  #serve<Request>(row: Named, served: Served<Request>): void {
    const key = keyOf(rpcOf(row), row);
    assert(!this.#rows.has(key), `the request ${key} is defined once`);
    this.#rows.set(key, served as Served<unknown>);
    if (served.queueId !== undefined) this.#rpcsWithQueueIds.add(rpcOf(row));
  }

  #rowOf(rpc: PeerRpc, request: PeerMessage): Served<unknown> {
    const row = this.#rows.get(keyOf(rpc, request));
    if (row !== undefined) return row;
    throw new QuireError(
      "UNSUPPORTED",
      `broker ${this.#options.view.self} does not know the request ${request.kind}; upgrade it`,
    );
  }

  #checkReady(row: Named): void {
    const { self, ready } = this.#options.view;
    if (!ready && rpcOf(row) === "operations") throw metadataNotRead(self);
  }
}

const rpcOf = ({ rpc = "operations" }: Named): PeerRpc => rpc;

const keyOf = (rpc: PeerRpc, { kind }: PeerMessage): string => `${rpc}/${kind}`;

const isWrite = <Request>({ writes }: Pick<BrokerCall<Request, unknown>, "writes">, request: Request): boolean =>
  typeof writes === "boolean" ? writes : writes(request);

/** A client without a login has an address, so its requests do not count as a broker's own. */
const isOwn = ({ caller, permissions }: CallContext): boolean =>
  caller.principal === undefined && caller.address === "" && permissions === undefined;

/**
 * Turns the refusal of one request into its outcome. A broken invariant must stop this process, so it fails the whole
 * call.
 */
function refusedOutcome(thrown: unknown): Outcome {
  if (toRefusal(thrown).cause instanceof InvariantError) throw thrown;
  return toOutcome(thrown);
}
