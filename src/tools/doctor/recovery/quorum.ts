/** Decides what the remaining voters of a replica set can do, and what they are certain to have. */
import type { Configuration, Member, QuorumSet } from "../../../core/consensus/types.ts";

const setsOf = (configuration: Configuration): readonly QuorumSet[] =>
  configuration.incoming ? [configuration, configuration.incoming] : [configuration];

/** Whether the remaining voters can elect a leader and commit. */
export const hasQuorum = (configuration: Configuration, remains: (voter: Member) => boolean): boolean =>
  setsOf(configuration).every(({ voters, w, r }) => voters.filter(remains).length >= Math.max(w, r));

/**
 * Whether one of the remaining voters has every committed entry. Both sets of a joint configuration must have lost
 * fewer than W voters, because the lost voters may have completed or abandoned the change, and then committed under one
 * set alone.
 */
export const hasEveryCommit = (configuration: Configuration, remains: (voter: Member) => boolean): boolean =>
  setsOf(configuration).every(
    ({ voters, w }) => voters.length > 0 && voters.filter((voter) => !remains(voter)).length < w,
  );
