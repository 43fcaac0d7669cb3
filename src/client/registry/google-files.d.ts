/**
 * Google's well-known files that `protobuf.common` lacks. The build copies them from the JSON files of protobufjs,
 * because older bundlers cannot parse an import of JSON, and would refuse the whole client.
 */
import type { INamespace } from "protobufjs";

export declare const api: INamespace;
export declare const descriptor: INamespace;
export declare const sourceContext: INamespace;
export declare const types: INamespace;
