/**
 * The services and messages of the `.proto` files, by their full names. `npm run build` generates this module, so that
 * a bundled client needs no other files.
 */
import type { AnyNestedObject } from "protobufjs";

export interface MethodDescriptor {
  /** The full name of the type of a request. */
  readonly request: string;
  readonly response: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

export interface TypeDescriptor {
  /** The message or enum in the JSON format of protobufjs, with its nested types. */
  readonly json: AnyNestedObject;
  /** The other top-level types to which its fields refer. */
  readonly uses: readonly string[];
}

export declare const services: Readonly<Record<string, Readonly<Record<string, MethodDescriptor>>>>;
/** The top-level messages and enums. */
export declare const types: Readonly<Record<string, TypeDescriptor>>;
