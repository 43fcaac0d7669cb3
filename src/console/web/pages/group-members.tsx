import type { GroupMemberDescription } from "../../../client/index.ts";
import { formatCount, formatDuration, UNKNOWN } from "../model/format.ts";
import { type Column, Table } from "../parts/table.tsx";

const SHOWN_MAX = 100;
/** Enough letters to find a member in a log. */
const ID_LENGTH = 8;

/** What people know a member by: the name that its program has given, or its address. */
export const memberName = ({ instance, clientId, address, memberId }: GroupMemberDescription): string =>
  instance ?? (clientId || (address ?? memberId.slice(0, ID_LENGTH)));

export function MemberName({ member }: { readonly member: GroupMemberDescription }) {
  const name = memberName(member);
  // The members of Kafka's classic groups have ids that begin with their names.
  const id = member.memberId.replace(`${name}-`, "").slice(0, ID_LENGTH);
  return (
    <span class="member" title={member.memberId}>
      {name} {name !== id && <small>{id}</small>}
    </span>
  );
}

const ADDRESS: Column<GroupMemberDescription> = { title: "Address", cell: ({ address }) => address ?? UNKNOWN };
const columnsFor = (members: readonly GroupMemberDescription[]): readonly Column<GroupMemberDescription>[] => [
  { title: "Member", cell: (member) => <MemberName member={member} /> },
  ...(members.some((member) => member.address !== memberName(member)) ? [ADDRESS] : []),
  { title: "Partitions", numeric: true, cell: ({ partitions }) => formatCount(partitions) },
  {
    title: "Last heartbeat",
    numeric: true,
    cell: ({ silentMs }) => (silentMs === 0 ? UNKNOWN : `${formatDuration(silentMs)} ago`),
  },
];

export const Members = ({ members }: { readonly members: readonly GroupMemberDescription[] }) => (
  <section>
    <header class="section-head">
      <h2>Members</h2>
    </header>
    {members.length === 0 ? (
      <p class="empty">No consumer is running in this group.</p>
    ) : (
      <Table
        label="Members"
        columns={columnsFor(members)}
        rows={members.slice(0, SHOWN_MAX)}
        keyOf={({ memberId }) => memberId}
      />
    )}
  </section>
);
