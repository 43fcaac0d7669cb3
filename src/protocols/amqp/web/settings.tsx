/** The section that shows the settings in effect for a queue or an exchange, and where they come from. */
import type { AmqpDetails } from "../../../client/index.ts";
import { formatDuration, UNKNOWN } from "../../../console/web/model/format.ts";
import { ActionButton } from "../../../console/web/parts/permitted.tsx";
import { type Column, Table } from "../../../console/web/parts/table.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { onVhost } from "../model/amqp-permissions.ts";
import { amqpLinks } from "./amqp-links.ts";
import { POLICY_HINTS } from "./hints.ts";
import { editPolicy } from "./policy-changes.tsx";

interface SettingsProps {
  readonly details: AmqpDetails<"queue" | "exchange">;
  /** The prefix that makes the key of a policy the name of an argument. */
  readonly prefix: "x-" | "";
  readonly onChange: () => void;
}

function Value({ name, value }: { readonly name: string; readonly value: unknown }) {
  if (value === undefined) return <span class="muted">{UNKNOWN}</span>;
  return (
    <>
      <Text>{typeof value === "string" && value !== "" ? value : JSON.stringify(value)}</Text>
      {POLICY_HINTS.get(name)?.isMs && Number(value) >= 1_000 && <small> ({formatDuration(Number(value))})</small>}
    </>
  );
}

export function Settings({ details: { object, policy, effective }, prefix, onChange }: SettingsProps) {
  const { vhost } = object;
  const keyOf = (name: string): string => (name.startsWith(prefix) ? name.slice(prefix.length) : name);
  const { "x-queue-type": _shownAsType, ...declared } = object.arguments;
  const sources = {
    "In effect": new Map(Object.entries(effective)),
    Argument: new Map(Object.entries(declared).map(([name, value]) => [keyOf(name), value])),
    Policy: new Map(Object.entries(policy?.definition ?? {})),
  };
  const keys = [...new Set(Object.values(sources).flatMap((values) => [...values.keys()]))];
  const columns: Column<string>[] = [
    { title: "Setting", cell: (key) => <Text>{key}</Text> },
    ...Object.entries(sources).map(([title, values], at) => ({
      title,
      main: at === 0,
      cell: (key: string) => <Value name={key} value={values.get(key)} />,
    })),
  ];
  return (
    <section>
      <header class="section-head">
        <h2>Arguments and policy</h2>
        <ActionButton needs={onVhost("alter", vhost)} onClick={() => editPolicy({ vhost, policy, onChange })}>
          {policy === undefined ? "Add a policy" : "Edit the policy"}
        </ActionButton>
      </header>
      {keys.length > 0 && <Table label="Arguments and policy" columns={columns} rows={keys} keyOf={(key) => key} />}
      <p class="muted more any-length">
        {policy === undefined ? (
          "No policy applies."
        ) : (
          <>
            The policy{" "}
            <a href={amqpLinks.list(vhost, "policy", policy.name)}>
              <Text>{policy.name}</Text>
            </a>{" "}
            applies, with the pattern <code>{policy.pattern}</code> and priority {policy.priority}.
          </>
        )}
      </p>
    </section>
  );
}
