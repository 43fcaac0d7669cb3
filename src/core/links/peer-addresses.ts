/**
 * The possible addresses of one peer. When the peer moves, its Hello, the cluster metadata and the configuration can
 * name different addresses for a while, and any of them can be the current one.
 */
export class PeerAddresses {
  #configured: readonly string[];
  /** The last valid address that the peer sent in a Hello; empty if there is none. */
  #announced = "";

  constructor(configured: readonly string[]) {
    this.#configured = configured;
  }

  /**
   * All possible addresses, the most likely first. A wrong address does no harm, because the Hello shows which broker
   * answers.
   */
  get all(): readonly string[] {
    return [...new Set([this.#announced, ...this.#configured])].filter((address) => address !== "");
  }

  /** Replaces the addresses from the metadata and the configuration. Returns whether `all` has a new address. */
  setConfigured(addresses: readonly string[]): boolean {
    return this.#change(() => {
      this.#configured = addresses;
    });
  }

  /** Replaces the address that the peer announced. Returns whether `all` has a new address. */
  setAnnounced(address: string): boolean {
    return this.#change(() => {
      this.#announced = address;
    });
  }

  #change(make: () => void): boolean {
    const before = new Set(this.all);
    make();
    return this.all.some((address) => !before.has(address));
  }
}
