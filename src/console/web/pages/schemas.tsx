import type { SubjectDescription } from "../../../client/index.ts";
import type { SchemaAnswer } from "../../api/messages.ts";
import { FromNow } from "../parts/from-now.tsx";
import { Page } from "../parts/page.tsx";
import { PagedTable, WHOLE_LIST } from "../parts/paged-table.tsx";
import { ActionButton } from "../parts/permitted.tsx";
import { Loaded } from "../parts/state.tsx";
import type { Column } from "../parts/table.tsx";
import { Text } from "../parts/text.tsx";
import { usePolled } from "../shell/polled.ts";
import { withQuery } from "../shell/requests.ts";
import { onSchemas } from "../shell/rights.ts";
import { changeQuery, links, route } from "../shell/route.ts";
import { COMPATIBILITIES, changeCompatibility, FORMATS, registerSchema } from "./schema-changes.tsx";
import { ValueView } from "./value-view.tsx";

const COLUMNS: readonly Column<SubjectDescription>[] = [
  { title: "Subject", cell: ({ subject }) => <Text>{subject}</Text> },
  { title: "Format", main: true, cell: ({ format }) => FORMATS[format] },
  { title: "Compatibility", cell: ({ compatibility }) => compatibility },
  { title: "Latest version", numeric: true, cell: ({ version }) => version },
];

export function Schemas() {
  const chosen = route.value.query.get("subject");
  if (chosen) return <SubjectPage key={chosen} subject={chosen} />;
  return (
    <Page
      title="Schemas"
      actions={
        <ActionButton needs={onSchemas("write")} onClick={() => registerSchema()}>
          Register a schema
        </ActionButton>
      }
    >
      <PagedTable
        {...WHOLE_LIST}
        path="/schemas"
        thing="subject"
        columns={COLUMNS}
        keyOf={({ subject }) => subject}
        href={({ subject }) => links.schema(subject)}
        empty={
          <p class="empty">
            No schemas yet. The cluster keeps JSON Schemas and Protobuf files, and each new version is checked against
            the last.
          </p>
        }
      />
    </Page>
  );
}

function SubjectPage({ subject }: { readonly subject: string }) {
  const polled = usePolled<SchemaAnswer>(
    withQuery("/schema", { subject, version: route.value.query.get("version") ?? undefined }),
    WHOLE_LIST.pollMs,
  );
  const { answer, retry } = polled;
  const actions = answer && (
    <>
      <ActionButton needs={onSchemas("write")} onClick={() => registerSchema(answer)}>
        Register a version
      </ActionButton>
      <ActionButton needs={onSchemas("write")} onClick={() => changeCompatibility(answer, retry)}>
        Change compatibility
      </ActionButton>
    </>
  );
  return (
    <Page title={subject} above={{ href: "/schemas", text: "Schemas" }} actions={actions}>
      <Loaded polled={polled}>{(schema) => <Version {...schema} />}</Loaded>
    </Page>
  );
}

const Version = ({
  version,
  latestVersion,
  format,
  message,
  compatibility,
  registeredMs,
  definition,
}: SchemaAnswer) => (
  <div class="data">
    <div>
      <select
        aria-label="Version"
        value={version}
        onChange={({ currentTarget }) => changeQuery({ version: currentTarget.value })}
      >
        {Array.from({ length: latestVersion }, (_, age) => latestVersion - age).map((each) => (
          <option key={each} value={each}>
            Version {each} of {latestVersion}
          </option>
        ))}
      </select>
    </div>
    <dl class="facts">
      <dt>Format</dt>
      <dd>
        {FORMATS[format]}
        {message && (
          <>
            , message <Text>{message}</Text>
          </>
        )}
      </dd>
      <dt>Registered</dt>
      <dd>
        <FromNow timeMs={registeredMs} isPast />
      </dd>
      <dt>Compatibility</dt>
      <dd>
        {compatibility}. {COMPATIBILITIES[compatibility]}
      </dd>
    </dl>
    <ValueView
      key={version}
      data={{ kind: format === "protobuf" ? "text" : "json", preview: definition, bytes: new Blob([definition]).size }}
    />
  </div>
);
