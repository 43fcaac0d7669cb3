import { assert } from "../../base/assert.ts";
import type { LogIndex, ReplicaId } from "../../base/ids.ts";
import { includes, isVoterOf, membersOf } from "./configuration.ts";
import { everySet } from "./quorum.ts";
import type { Configuration, Member } from "./types.ts";

interface LoggedConfiguration {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/**
 * The configurations in a log, oldest first. A configuration is in force as soon as it is in the log, committed or not.
 * If its entry is truncated, the previous configuration is in force again (Ongaro's dissertation, 4.1).
 */
export class ConfigurationHistory {
  readonly #history: LoggedConfiguration[];
  #members: readonly Member[];

  constructor(history: readonly LoggedConfiguration[]) {
    assert(history.length > 0, "a log begins with a configuration");
    this.#history = [...history];
    this.#members = membersOf(this.current);
  }

  get current(): Configuration {
    return this.#last().configuration;
  }
  /** The log index of the configuration in force. */
  get index(): LogIndex {
    return this.#last().index;
  }
  /** All voters and learners of the configuration in force, each of them once. */
  get members(): readonly Member[] {
    return this.#members;
  }

  member(id: ReplicaId): Member | undefined {
    return this.#members.find((member) => member.replicaId === id);
  }

  isVoter(id: ReplicaId): boolean {
    return isVoterOf(this.current, id);
  }

  /**
   * Whether `id` may start an election. Voters may. The voters of the previous configuration may too, until the one in
   * force is known to be committed: a leader that removes itself may have the only log that can still commit its
   * removal (Ongaro's dissertation, 4.2.2).
   */
  mayCampaign(id: ReplicaId, commit: LogIndex): boolean {
    if (this.isVoter(id)) return true;
    const before = this.#history.at(-2)?.configuration;
    return this.index > commit && before !== undefined && isVoterOf(before, id);
  }

  /** Whether `id` is a voter, and a reconfiguration in progress cannot change that. */
  isSettledVoter(id: ReplicaId, commit: LogIndex): boolean {
    const before = this.index > commit ? this.#history.at(-2) : undefined;
    const possible = before === undefined ? [this.#last()] : [this.#last(), before];
    return possible.every(({ configuration }) => everySet(configuration, ({ voters }) => includes(voters, id)));
  }

  /** Returns the member `id` from the newest configuration that contains it. */
  formerMember(id: ReplicaId): Member | undefined {
    for (let at = this.#history.length - 1; at >= 0; at--) {
      const found = membersOf(this.#history[at]?.configuration ?? this.current).find(
        (member) => member.replicaId === id,
      );
      if (found !== undefined) return found;
    }
    return undefined;
  }

  isSoleVoter(id: ReplicaId): boolean {
    return everySet(this.current, ({ voters }) => voters.length === 1 && includes(voters, id));
  }

  adopt(index: LogIndex, configuration: Configuration): void {
    assert(index > this.index, "configurations are adopted in log order");
    this.#history.push({ index, configuration });
    this.#members = membersOf(configuration);
  }

  /** Removes the configurations from log index `from` on. Returns whether the configuration in force changed. */
  truncate(from: LogIndex): boolean {
    if (this.index < from) return false;
    while (this.#history.length > 1 && this.index >= from) this.#history.pop();
    assert(this.index < from, "the first configuration of a log is never truncated");
    this.#members = membersOf(this.current);
    return true;
  }

  /** Removes the configurations before the one that was in force at log index `start`. */
  compact(start: LogIndex): void {
    while ((this.#history[1]?.index ?? Number.POSITIVE_INFINITY) <= start) this.#history.shift();
  }

  /** Replaces the history with the configuration of an installed snapshot. */
  reset(index: LogIndex, configuration: Configuration): void {
    this.#history.length = 0;
    this.#history.push({ index, configuration });
    this.#members = membersOf(configuration);
  }

  #last(): LoggedConfiguration {
    const last = this.#history.at(-1);
    assert(last !== undefined, "a log has a configuration");
    return last;
  }
}
