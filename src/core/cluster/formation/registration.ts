import { type AddressByProtocol, addressFields } from "../../../base/cluster/listener-addresses.ts";
import { type QuireError, toQuireError } from "../../../base/errors.ts";
import type { Clock, Logger, Timer } from "../../../base/ports.ts";
import { Backoff } from "../../../base/retry.ts";
import type { BrokerInfo, ClusterView } from "../view.ts";

export interface RegistrationOptions {
  readonly self: BrokerInfo;
  readonly view: ClusterView;
  /** Calls `ClusterAdmin.registerBroker` at the controller. */
  readonly register: (broker: BrokerInfo) => Promise<unknown>;
  /**
   * Calls `ClusterAdmin.registerBroker` through any other broker that answers. Used while this broker has no current
   * metadata, or knows no controller.
   */
  readonly registerElsewhere: (broker: BrokerInfo) => Promise<unknown>;
  /** Called when the answer to a registration shows that this broker was removed from the cluster. */
  readonly onRemoved: (why: QuireError) => void;
  readonly clock: Clock;
  readonly logger: Logger;
}

const RETRY_MS_MIN = 200;
const RETRY_MS_MAX = 10_000;
/**
 * The time without current metadata after which this broker registers through another broker. A normal start takes much
 * less time.
 */
const LOST_MS = 3_000;

/**
 * Registers this broker again when its addresses, its machine or its rack differ from those in the cluster metadata.
 *
 * The other brokers normally learn a new address from this broker's connections (`Hello.peerAddress`). This fails if
 * only `join` contains valid addresses of the other brokers, because the links need the node id of each address, and
 * `join` has no node ids. This broker then never gets current metadata, so it registers through any broker that
 * answers. In the same way, a broker learns of its removal after all brokers that it knew have left too.
 */
export class Registration {
  readonly #options: RegistrationOptions;
  readonly #unwatch: () => void;
  #timer: Timer | undefined;
  #lostTimer: Timer | undefined;
  readonly #backoff = new Backoff(RETRY_MS_MIN, RETRY_MS_MAX);
  #busy = false;
  #stopped = false;

  constructor(options: RegistrationOptions) {
    this.#options = options;
    this.#unwatch = options.view.watch(() => this.#check());
    this.#check();
  }

  stop(): void {
    this.#stopped = true;
    this.#unwatch();
    this.#timer?.cancel();
    this.#lostTimer?.cancel();
  }

  #check(): void {
    const { view, self } = this.#options;
    if (this.#stopped) return;
    if (!view.ready || view.controller === undefined) {
      this.#lostTimer ??= this.#options.clock.after(LOST_MS, () => void this.#registerElsewhere());
      return;
    }
    this.#lostTimer?.cancel();
    this.#lostTimer = undefined;
    if (this.#busy || this.#timer !== undefined) return;
    const known = view.broker(self.nodeId);
    if (known === undefined || known.incarnation !== self.incarnation) return;
    const hasListeners = areEqual(known.listeners ?? {}, self.listeners ?? {});
    if (
      known.address === self.address &&
      known.peerAddress === self.peerAddress &&
      known.rack === self.rack &&
      known.machine === self.machine &&
      hasListeners
    ) {
      this.#backoff.reset();
      return;
    }
    this.#busy = true;
    void this.#register();
  }

  async #registerElsewhere(): Promise<void> {
    const { self, registerElsewhere, onRemoved, logger } = this.#options;
    try {
      await registerElsewhere(self);
      logger.info({ peerAddress: self.peerAddress }, "registered the address of this broker through another broker");
    } catch (thrown) {
      const error = toQuireError(thrown);
      if (error.reason === "BROKER_REMOVED") return onRemoved(error);
      // A failure is normal while the metadata has no quorum. No warning is needed, because the links log which brokers
      // are not connected.
      logger.debug({ why: error.message }, "could not register the address of this broker through another broker");
    }
    this.#lostTimer = undefined;
    this.#check();
  }

  /**
   * Registers this broker and then pauses. The pause is needed even after a success, because the change reaches this
   * broker's metadata only a moment later.
   */
  async #register(): Promise<void> {
    const { self, register, clock, logger } = this.#options;
    try {
      await register(self);
      logger.info(
        {
          address: self.address,
          peerAddress: self.peerAddress,
          ...addressFields(self.listeners),
          rack: self.rack,
          machine: self.machine,
        },
        "registered the address of this broker",
      );
    } catch (error) {
      logger.warn(
        { why: toQuireError(error).message, retryInMs: this.#backoff.pauseMs },
        "could not register the address of this broker",
      );
    }
    this.#busy = false;
    if (this.#stopped) return;
    this.#timer = clock.after(this.#backoff.next(), () => {
      this.#timer = undefined;
      this.#check();
    });
  }
}

const areEqual = (a: AddressByProtocol, b: AddressByProtocol): boolean =>
  Object.keys({ ...a, ...b }).every((name) => a[name] === b[name]);
