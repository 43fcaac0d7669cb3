/** The messages between a broker and the thread that serves its console. */

import type { PortDirectory } from "../../base/port-directory.ts";
import type { MetricFamily } from "../../server/observe/metric-family.ts";
import type { RegistryAddress } from "../../tools/registry/fetch-schema.ts";
import type { TlsMaterial } from "../../wire/tls/tls-material.ts";
import type { ConsoleChange } from "../console-change.ts";
import type { ConsoleSecurity } from "../console-security.ts";
import type { BrokerState } from "./broker-probes.ts";
import type { MachineBroker } from "./machine-probes.ts";
import type { V1Settings } from "./v1-rules.ts";

/** What the thread needs to start. */
export interface ThreadOptions {
  readonly listen: string;
  readonly hosts: readonly string[];
  readonly readOnly: boolean;
  readonly v1?: V1Settings | undefined;
  readonly registry?: RegistryAddress | undefined;
  readonly ports?: PortDirectory | undefined;
  readonly balancers?: readonly string[] | undefined;
  readonly others?: readonly MachineBroker[] | undefined;
  readonly security?: ConsoleSecurity;
  /** Absent without TLS. A message of the kind `renewed` replaces the material. */
  readonly tls?: { readonly material: TlsMaterial; readonly acceptsPlaintext: boolean } | undefined;
}

/** The answers to the thread's questions, by question. */
export interface Answers {
  readonly state: BrokerState;
  readonly notCaughtUp: string | undefined;
  readonly metrics: readonly MetricFamily[];
}

export type FromThread =
  | { readonly kind: "listening"; readonly address: string }
  | { readonly kind: "cannotListen"; readonly code: string; readonly message: string }
  | { readonly kind: "question"; readonly id: number; readonly question: keyof Answers }
  | { readonly kind: "audit"; readonly change: ConsoleChange }
  | {
      readonly kind: "log";
      readonly level: "debug" | "info" | "warn" | "error";
      readonly fields: object;
      readonly message: string;
    };

export type ToThread =
  | { readonly kind: "renewed"; readonly material: TlsMaterial }
  | { readonly kind: "answer"; readonly id: number; readonly answer: Answers[keyof Answers] }
  | { readonly kind: "failed"; readonly id: number; readonly message: string };
