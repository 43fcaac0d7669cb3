/**
 * The JSON that the console's pages for RocketMQ exchange with their server, below `/api`.
 *
 * | Request | Response |
 * | --- | --- |
 * | `GET /half-messages` | `HalfMessageCounts` of the client |
 * | `GET /topics/:topic/half-messages?state&after` | `HalfMessagesAnswer` |
 * | `POST /topics/:topic/half-messages/:transaction/commit`, `…/discard` | `{}` |
 */
import type { HalfMessage } from "../client/public-types.ts";

export interface HalfMessagesAnswer {
  /** `preview` is decoded as UTF-8. */
  readonly items: readonly (Omit<HalfMessage, "preview"> & { readonly preview: string })[];
  readonly next?: string | undefined;
}

export type ShownHalfMessage = HalfMessagesAnswer["items"][number];

export const shownHalfMessage = (message: HalfMessage): ShownHalfMessage => ({
  ...message,
  preview: new TextDecoder().decode(message.preview),
});

export const HALF_DECISIONS = {
  commit: {
    title: "Commit",
    outcome: "committed",
    effect: "Consumers receive a committed message, even if its producer rolls it back later.",
  },
  discard: {
    title: "Discard",
    outcome: "discarded",
    effect: "A discarded message is never delivered, even if its producer commits it later.",
  },
} as const;
