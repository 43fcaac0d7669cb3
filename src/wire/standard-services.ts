/** The definitions of gRPC's own services for health checks and reflection. */
import { type BidiMethod, type ServerStreamMethod, service, type UnaryMethod } from "./method.ts";

export const ServingStatus = { serving: 1, notServing: 2, serviceUnknown: 3 } as const;

interface HealthCheckRequest {
  readonly service: string;
}

export interface HealthCheckResponse {
  readonly status: number;
}

export type HealthService = {
  readonly Check: UnaryMethod<HealthCheckRequest, HealthCheckResponse>;
  readonly Watch: ServerStreamMethod<HealthCheckRequest, HealthCheckResponse>;
  readonly List: UnaryMethod<object, { readonly statuses: Readonly<Record<string, HealthCheckResponse>> }>;
};
export const healthService = service<HealthService>("grpc.health.v1.Health");

/** One of the optional fields is set. */
export interface ReflectionRequest {
  readonly host: string;
  readonly fileByFilename?: string;
  readonly fileContainingSymbol?: string;
  readonly fileContainingExtension?: { readonly containingType: string; readonly extensionNumber: number };
  readonly allExtensionNumbersOfType?: string;
  readonly listServices?: string;
}

/** One of the optional fields is set. */
export interface ReflectionResponse {
  readonly validHost: string;
  readonly originalRequest: ReflectionRequest;
  readonly fileDescriptorResponse?: { readonly fileDescriptorProto: readonly Buffer[] };
  readonly allExtensionNumbersResponse?: { readonly baseTypeName: string };
  readonly listServicesResponse?: { readonly service: readonly { readonly name: string }[] };
  readonly errorResponse?: { readonly errorCode: number; readonly errorMessage: string };
}

export type ReflectionService = { readonly ServerReflectionInfo: BidiMethod<ReflectionRequest, ReflectionResponse> };
const reflection = service<ReflectionService>("grpc.reflection.v1.ServerReflection");
/** `v1`, and `v1alpha`, which has the same messages. */
export const reflectionServices: readonly ReflectionService[] = [
  reflection,
  {
    ServerReflectionInfo: {
      ...reflection.ServerReflectionInfo,
      path: "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo",
    },
  },
];
