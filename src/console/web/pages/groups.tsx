import type { GroupStatistics } from "../../../client/index.ts";
import { Page } from "../parts/page.tsx";
import { PagedTable } from "../parts/paged-table.tsx";
import type { Column } from "../parts/table.tsx";
import { links } from "../shell/route.ts";
import { behindColumn, lagColumn, membersColumn, processedColumn, trendColumn } from "./group-columns.tsx";
import { GroupName, groupKey } from "./group-name.tsx";

const COLUMNS: readonly Column<GroupStatistics>[] = [
  { title: "Consumer group", order: "name", cell: (group) => <GroupName {...group} /> },
  { ...behindColumn, main: true },
  lagColumn,
  trendColumn,
  processedColumn,
  membersColumn,
  { title: "Reads", cell: ({ topics }) => <Topics topics={topics} /> },
];

const SHOWN = 2;

const Topics = ({ topics }: { readonly topics: readonly string[] }) => (
  <span class="names">
    {topics.slice(0, SHOWN).join(", ")}
    {topics.length > SHOWN && ` and ${topics.length - SHOWN} more`}
  </span>
);

export const Groups = () => (
  <Page title="Consumer groups">
    <PagedTable
      path="/groups"
      thing="consumer group"
      columns={COLUMNS}
      keyOf={groupKey}
      href={links.group}
      orderDefault="lagTime"
      empty={
        <div class="empty">
          <p>No consumer groups yet. Read a topic as one:</p>
          <pre>quire consume orders --group billing</pre>
        </div>
      }
    />
  </Page>
);
