import { assert } from "../../../base/assert.ts";
import { MalformedRequest } from "../../../wire/method.ts";
import type { RpcServer } from "../../../wire/transport.ts";

/**
 * The bytes of a request. A decoded request can take 45 times their size, so a server decodes it only after it has
 * checked the login.
 */
export class UndecodedRequest {
  readonly length: number;
  readonly #deserialize: (bytes: Buffer) => unknown;
  #bytes: Buffer | undefined;

  constructor(bytes: Buffer, deserialize: (bytes: Buffer) => unknown) {
    this.length = bytes.length;
    this.#bytes = bytes;
    this.#deserialize = deserialize;
  }

  /**
   * Returns the request and releases the bytes, because grpc-js keeps this object until the call ends.
   *
   * @throws QuireError INVALID_FIELD
   */
  decode(): unknown {
    const bytes = this.#bytes;
    assert(bytes !== undefined, "a request is decoded once");
    this.#bytes = undefined;
    const request = this.#deserialize(bytes);
    if (request instanceof MalformedRequest) throw request.error;
    return request;
  }
}

/**
 * Returns a view of a server whose handlers of unary calls and server streams get an `UndecodedRequest`. A
 * bidirectional stream needs none, because grpc-js decodes its messages only when the handler reads.
 */
export const withUndecodedRequests = (server: RpcServer): Pick<RpcServer, "addService"> => ({
  addService(service, handlers) {
    const methods = Object.entries(service).map(([name, method]) => {
      const requestDeserialize = (bytes: Buffer): UndecodedRequest =>
        new UndecodedRequest(bytes, method.requestDeserialize);
      return [name, method.requestStream ? method : { ...method, requestDeserialize }];
    });
    server.addService(Object.fromEntries(methods), handlers);
  },
});
