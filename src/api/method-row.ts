/**
 * A row holds everything that a broker knows about one RPC. `methods/` has the rows of the core, and each protocol has
 * its own.
 */
import type { UntypedHandleCall } from "@grpc/grpc-js";
import type { CallContext } from "../base/call-context.ts";
import type { ActiveCall } from "../server/listener/grpc/active-call.ts";
import type { CallPipeline, UnaryOptions } from "../server/listener/grpc/call-pipeline.ts";
import type { CallRule, QuotaRule, StreamRule } from "../server/listener/grpc/method-rules.ts";
import type { BidiStream, ServerStream } from "../server/listener/grpc/server-stream.ts";
import type { Lookup } from "../server/routing/needs.ts";
import type { Init } from "../wire/messages/messages.ts";
import type { AnyMethod, BidiMethod, ServerStreamMethod, UnaryMethod } from "../wire/method.ts";
import type { LargeRequestRule } from "../wire/server/large-request-shapes.ts";
import type { NamedIds } from "./await-named-ids.ts";
import type { Needs } from "./security/needs.ts";
import type { ServerEdge } from "./server-edge.ts";

/** The default deadlines, for calls without a deadline from the client. */
export const LOOKUP_MS = 5_000;
export const APPEND_MS = 10_000;
export const ADMIN_MS = 30_000;

interface CommonFields<Request, Response> extends QuotaRule<Request, Init<Response>>, LargeRequestRule {
  /** Returns the ids in a request, or in a message of a stream. The call waits until this broker knows them. */
  readonly ids?: (request: Request, lookup: Lookup) => NamedIds;
  /**
   * Whether the answer depends on the broker, so that the `Tunnel` passes the call to the broker that the client names.
   * Other streams are only for clients.
   */
  readonly isTunnelled?: boolean;
}

interface UnaryFields<Request, Response, Parts>
  extends UnaryOptions,
    CallRule<Request, Lookup>,
    CommonFields<Request, Response> {
  readonly handle: (
    edge: Parts,
    request: Request,
    context: CallContext,
    call: Pick<ActiveCall, "session">,
  ) => Promise<Init<Response>>;
}

interface ServerStreamFields<Request, Response, Parts>
  extends CallRule<Request, Lookup>,
    CommonFields<Request, Response> {
  readonly open: (edge: Parts, request: Request, stream: ServerStream<Init<Response>>) => void;
}

interface BidiFields<Request, Response, Parts> extends CommonFields<Request, Response> {
  /**
   * An entry for each field of the request message. The handler of the stream applies them. A step that `follows` only
   * continues an earlier one, whose permissions apply for as long as the stream is open.
   */
  readonly steps: Readonly<Record<string, Needs<never> | "follows">>;
  readonly open: (edge: Parts, stream: BidiStream<Request, Init<Response>>) => void;
}

/** `Parts` is the first argument of the row's handler. */
export type MethodRow<Parts = ServerEdge> = (CallRule<never, Lookup> | StreamRule) &
  CommonFields<never, never> &
  Partial<UnaryOptions> & {
    readonly method: AnyMethod;
    /**
     * The only server that has the method. Default: both the server for clients and the one for brokers, which gets
     * forwarded requests.
     */
    readonly onlyFor?: "clients" | "brokers";
    readonly handler: (calls: CallPipeline, edge: Parts) => UntypedHandleCall;
  };

/** The rows of a broker, by the path of their method. */
export type MethodTable = ReadonlyMap<string, MethodRow>;

export function unary<Request, Response, Parts>(
  method: UnaryMethod<Request, Response>,
  { handle, ...fields }: UnaryFields<NoInfer<Request>, NoInfer<Response>, Parts>,
): MethodRow<Parts> {
  return {
    ...fields,
    method,
    handler: (calls, edge) =>
      calls.unary(fields, (request: Request, context, call) => handle(edge, request, context, call)),
  };
}

export function serverStream<Request, Response, Parts>(
  method: ServerStreamMethod<Request, Response>,
  { open, ...fields }: ServerStreamFields<NoInfer<Request>, NoInfer<Response>, Parts>,
): MethodRow<Parts> {
  return {
    ...fields,
    ...serversOfStream(fields),
    method,
    handler: (calls, edge) =>
      calls.serverStream<Request, Init<Response>>((stream, request) => open(edge, request, stream)),
  };
}

export function bidiStream<Request, Response, Parts>(
  method: BidiMethod<Request, Response>,
  { open, ...fields }: BidiFields<NoInfer<Request>, NoInfer<Response>, Parts>,
): MethodRow<Parts> {
  return {
    ...fields,
    ...serversOfStream(fields),
    method,
    handler: (calls, edge) => calls.bidi<Request, Init<Response>>((stream) => open(edge, stream)),
  };
}

const serversOfStream = ({ isTunnelled = false }: CommonFields<never, never>): Pick<MethodRow, "onlyFor"> =>
  isTunnelled ? {} : { onlyFor: "clients" };

export const onlyFor = <Parts>(server: "clients" | "brokers", rows: readonly MethodRow<Parts>[]): MethodRow<Parts>[] =>
  rows.map((row) => ({ ...row, onlyFor: server }));

/** Gives the handlers of a protocol's rows the protocol's own parts, beside the edge. */
export const withParts = <Parts extends object>(
  parts: Parts,
  rows: readonly MethodRow<ServerEdge & NoInfer<Parts>>[],
): MethodRow[] => rows.map((row) => ({ ...row, handler: (calls, edge) => row.handler(calls, { ...parts, ...edge }) }));
