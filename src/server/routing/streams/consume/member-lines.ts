/** The coordinator's end of the line with which another broker, or this one, is a group member for its client. */
import { countdown, ownCall } from "../../../../base/call-context.ts";
import { toRefusal } from "../../../../base/errors.ts";
import type { MemberHandle } from "../../../../core/broker/groups/group-coordinator.ts";
import type { MemberStream, Owned } from "../../../../core/broker/groups/member-session.ts";
import { ENTER_MS_MAX, type GroupEntry, prepareEntry, replicaSetsOf } from "../../enter-group.ts";
import type { Dial } from "../../peers/lines.ts";
import type { Line, LineEvents } from "../../peers/pipe.ts";
import type { Routing } from "../../routing.ts";
import { StartOffsets } from "../../start-offsets.ts";

export interface MemberGreeting {
  readonly entry: GroupEntry;
  /** The address of the client, for operators. */
  readonly address: string;
}

/** The steps of `JoinRequest` after `enter`. A member sends them only after `entered`. */
export type MemberNote =
  | { readonly type: "heartbeat" }
  | { readonly type: "holding"; readonly version: number; readonly partitions: readonly Owned[] }
  | { readonly type: "leave" };

export type CoordinatorNote =
  | { readonly type: "entered"; readonly hasBegun: boolean }
  | { readonly type: "assignment"; readonly version: number; readonly partitions: readonly Owned[] };

/** The broker that opens a line has checked the entry and the permissions of its client. */
export function defineMemberLines(routing: Routing): Dial {
  const startOffsets = new StartOffsets(routing);
  return routing.peers.stream("group-member", (_partition, greeting, line) =>
    serveMember(routing, startOffsets, greeting as MemberGreeting, line),
  );
}

function serveMember(
  routing: Routing,
  startOffsets: StartOffsets,
  { entry, address }: MemberGreeting,
  line: Line,
): LineEvents {
  const ended = new AbortController();
  let membership: MemberHandle | undefined;
  const send = (note: CoordinatorNote): void => line.send(note);
  const lose = (): void => {
    const lost = membership;
    membership = undefined;
    ended.abort();
    lost?.lost();
  };
  const end: MemberStream["end"] = (error) => {
    line.close(error);
    lose();
  };
  const admit = async (): Promise<void> => {
    const context = ownCall(countdown(routing.clock, ENTER_MS_MAX), ended.signal);
    const { request, hasStartOffsets } = await prepareEntry(routing, startOffsets, entry, context);
    if (ended.signal.aborted) return;
    membership = routing.coordinator.enter(request, {
      address,
      entered: () => send({ type: "entered", hasBegun: hasStartOffsets() }),
      assign: (version, partitions) => send({ type: "assignment", version, partitions }),
      end,
    });
    // `enter` may already have ended the line.
    if (ended.signal.aborted) lose();
  };
  admit().catch((thrown: unknown) => ended.signal.aborted || end(toRefusal(thrown)));
  return {
    receive(value) {
      const note = value as MemberNote;
      membership?.heartbeat();
      if (note.type === "holding") membership?.holds(note.version, replicaSetsOf(routing.view, note.partitions));
      else if (note.type === "leave") membership?.leave();
    },
    ended: lose,
  };
}
