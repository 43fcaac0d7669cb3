import type { Config } from "../server/config/settings.ts";
import type { Audit } from "../server/security/audit.ts";

export interface RunningBroker {
  /** The settings, with the defaults that are in effect now. */
  readonly config: Config;
  readonly nodeId: number;
  /** The address for clients (`host:port`). */
  readonly address: string;
  /** The address for other brokers (`host:port`). */
  readonly peerAddress: string;
  /** Says why this broker should get no requests. Undefined while `grpc.health.v1` reports SERVING. */
  readonly notReady: string | undefined;
  /** Says why this broker cannot recover by itself from a fault of its disk. Undefined otherwise. */
  readonly notLive: string | undefined;
  /**
   * Says why the next broker of a rolling restart must wait for this one. Undefined if this broker is ready and its
   * replicas have caught up.
   */
  notCaughtUp(): Promise<string | undefined>;
  /** Adds a line to the audit log. */
  readonly audit: Audit;
  /** Resolves with the reason when this broker cannot continue, for example BROKER_REMOVED. Never rejects. */
  readonly failed: Promise<Error>;
  /**
   * Moves leaderships to other brokers, waits a limited time for running requests, and closes all parts. Idempotent.
   */
  stop(): Promise<void>;
}
