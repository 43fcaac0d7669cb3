import { type ComponentChild, type ComponentType, createContext } from "preact";
import type { Permission } from "../../../base/access/access.ts";
import type { DisplayName, Problem, TopicParty } from "../../../client/index.ts";
import type { Advice } from "../model/advice.ts";
import type { Route } from "./route.ts";

/** What a protocol adds to the console. */
export interface ProtocolPages {
  /**
   * Returns the page at this address, with the permissions without which it has nothing to show. Undefined if the
   * address is not the protocol's.
   */
  view(
    segments: Route["segments"],
  ): { readonly needs: readonly Permission[]; readonly page: ComponentChild } | undefined;
  /** Its item in the navigation, which hides itself while the protocol is unused. */
  readonly NavigationItem?: ComponentType;
  /** A section at the end of the page of transactions. */
  readonly TransactionsSection?: ComponentType;
  /** Returns the address of the page that shows a problem. Undefined if the problem is not the protocol's. */
  problemLink?(problem: Problem): string | undefined;
  /** Returns the address of its page for a topic or queue group. Undefined if it has none for this name. */
  readonly pageOf?: (display: DisplayName) => string | undefined;
  /** Returns the address of its page for a writer or reader of a topic. Undefined if it has none. */
  readonly partyLink?: (party: TopicParty) => string | undefined;
  /** The pages that show the output of the commands in remedies, by the words of each command. */
  readonly remedies: Readonly<Record<string, (advice: Advice) => { readonly text: string; readonly href: string }>>;
}

/** The pages of the installed protocols. They import the console's parts, so these parts cannot import them. */
export const Protocols = createContext<readonly ProtocolPages[]>([]);
