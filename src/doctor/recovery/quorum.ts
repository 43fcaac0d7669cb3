/** Decides what the remaining voters of a replica set can do, and what they are certain to have. */
import type { Configuration, Member, QuorumSet } from "../../consensus/types.js";

const setsOf = (configuration: Configuration): readonly QuorumSet[] => (configuration.incoming ? [configuration, configuration.incoming] : [configuration]);

/** Whether the remaining voters can elect a leader and commit. */
export const hasQuorum = (configuration: Configuration, remains: (voter: Member) => boolean): boolean =>
  setsOf(configuration).every(({ voters, w, r }) => voters.filter(remains).length >= Math.max(w, r));

/** Whether one of the remaining voters has every committed entry. A commit needs W voters of each set, so it is enough that one set has lost fewer. */
export const hasEveryCommit = (configuration: Configuration, remains: (voter: Member) => boolean): boolean =>
  setsOf(configuration).some(({ voters, w }) => voters.length > 0 && voters.filter((voter) => !remains(voter)).length < w);
