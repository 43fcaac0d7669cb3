/**
 * Serves `grpc.reflection.v1` and `v1alpha`. The package `@grpc/reflection` is not used for this, because it decodes
 * and encodes all files twice before the server listens, which took a fifth of a broker's start.
 */
import { status } from "@grpc/grpc-js";
import type { CallPipeline } from "../server/listener/grpc/call-pipeline.ts";
import type { BidiStream } from "../server/listener/grpc/server-stream.ts";
import type { Handlers } from "../wire/method.ts";
import {
  type ReflectionRequest,
  type ReflectionResponse,
  type ReflectionService,
  reflectionServices,
} from "../wire/standard-services.ts";
import type { RpcServer } from "../wire/transport.ts";
import { ProtoFiles } from "./proto-files.ts";

type Answer = Omit<ReflectionResponse, "validHost" | "originalRequest">;

/** Read at the first request, and shared by all servers of a process. */
let files: ProtoFiles | undefined;

export function addReflection(server: RpcServer, services: readonly string[], calls: CallPipeline): void {
  const handlers: Handlers<ReflectionService> = {
    ServerReflectionInfo: calls.bidi((stream) => serve(stream, services)),
  };
  for (const version of reflectionServices) server.addService(version, handlers);
}

function serve(stream: BidiStream<ReflectionRequest, ReflectionResponse>, services: readonly string[]): void {
  const receive = (request: ReflectionRequest): void => {
    stream.write({ validHost: request.host, originalRequest: request, ...answer(request, services) }, 1);
    // A client that does not read its answers cannot send further requests.
    stream.read(stream.writable);
  };
  // Each answer counts as one byte, so one answer at a time waits for the client.
  stream.serve({ receive, writable: () => stream.read(true), halfClosed: () => stream.end(), closed() {} }, 1);
}

function answer(request: ReflectionRequest, services: readonly string[]): Answer {
  files ??= new ProtoFiles();
  const {
    listServices,
    fileByFilename,
    fileContainingSymbol,
    fileContainingExtension,
    allExtensionNumbersOfType: type,
  } = request;
  if (listServices !== undefined) return { listServicesResponse: { service: services.map((name) => ({ name })) } };
  if (fileByFilename !== undefined) return found(files.withImports(fileByFilename), `file ${fileByFilename}`);
  if (fileContainingSymbol !== undefined)
    return found(files.withImports(files.nameOfFileWith(fileContainingSymbol) ?? ""), `symbol ${fileContainingSymbol}`);
  // The protocol has no extensions.
  if (fileContainingExtension !== undefined) return missing(`extension of ${fileContainingExtension.containingType}`);
  if (type !== undefined)
    return files.nameOfFileWith(type) === undefined
      ? missing(`type ${type}`)
      : { allExtensionNumbersResponse: { baseTypeName: type } };
  return {
    errorResponse: {
      errorCode: status.UNIMPLEMENTED,
      errorMessage: "the request asks for nothing that this broker knows",
    },
  };
}

const found = (fileDescriptorProto: readonly Buffer[], what: string): Answer =>
  fileDescriptorProto.length === 0 ? missing(what) : { fileDescriptorResponse: { fileDescriptorProto } };

const missing = (what: string): Answer => ({
  errorResponse: { errorCode: status.NOT_FOUND, errorMessage: `there is no ${what}` },
});
