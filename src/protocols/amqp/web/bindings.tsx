/** The tables of bindings, and the dialogs that bind and unbind. */
import type { Permission } from "../../../base/access/access.ts";
import { onQueue } from "../../../base/access/scoped-rule-names.ts";
import type { AmqpDetails, AmqpObjects } from "../../../client/index.ts";
import { plural } from "../../../console/web/model/format.ts";
import { change } from "../../../console/web/parts/change.ts";
import { ActionRow, confirmChange } from "../../../console/web/parts/confirm.tsx";
import { Dialog, openDialog } from "../../../console/web/parts/dialog.tsx";
import { Field, optionsOf, useForm } from "../../../console/web/parts/field.tsx";
import { ActionButton } from "../../../console/web/parts/permitted.tsx";
import { rowActions } from "../../../console/web/parts/row-actions.tsx";
import { type Column, Table } from "../../../console/web/parts/table.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { lacks, mayChange, offersChanges, reasonOf } from "../../../console/web/shell/rights.ts";
import { onExchange } from "../model/amqp-permissions.ts";
import { amqpLinks } from "./amqp-links.ts";
import { pairsText } from "./amqp-model.ts";
import { BINDING_HINTS } from "./hints.ts";
import { NamePicker } from "./name-picker.tsx";
import { arePairsValid, objectOfPairs, type Pair } from "./pairs.ts";
import { PairsField, pairsColumn } from "./pairs-field.tsx";

type Binding = AmqpObjects["binding"];
type Ends = Pick<Binding, "vhost"> & Partial<Pick<Binding, "source" | "destination" | "destinationType">>;

const SOURCE: Column<Binding> = {
  title: "From exchange",
  cell: ({ vhost, source: name }) => (
    <a href={amqpLinks.object("exchange", { vhost, name })}>
      <Text>{name}</Text>
    </a>
  ),
};

const DESTINATION: Column<Binding> = {
  title: "To",
  cell: ({ vhost, destination: name, destinationType: kind }) => (
    <>
      <span class="muted">{kind}</span>{" "}
      <a href={amqpLinks.object(kind, { vhost, name })}>
        <Text>{name}</Text>
      </a>
    </>
  ),
};

const CONDITIONS: readonly Column<Binding>[] = [
  { title: "Routing key", cell: ({ routingKey }) => <Text>{routingKey}</Text> },
  pairsColumn("Arguments", (binding) => binding.arguments),
];

export const BINDING_COLUMNS = {
  all: [SOURCE, DESTINATION, ...CONDITIONS],
  incoming: [SOURCE, ...CONDITIONS],
  outgoing: [DESTINATION, ...CONDITIONS],
};

export const keyOfBinding = (binding: Binding): string => JSON.stringify(binding);

/** Returns the permissions for the ends that are known. */
const needsOf = ({ vhost, source, destination, destinationType }: Ends): Permission[] => [
  ...(source ? [onExchange("read", { vhost, name: source })] : []),
  ...(destination ? [(destinationType === "queue" ? onQueue : onExchange)("write", { vhost, name: destination })] : []),
];

export const bindingActions = (onChange: () => void): Column<Binding> =>
  rowActions(
    ({ source, destination, routingKey }) => `${source} to ${destination} ${routingKey}`,
    (binding) => ({ Unbind: needsOf(binding).every(mayChange) && (() => unbind(binding, onChange)) }),
  );

function unbind(binding: Binding, onChange: () => void): void {
  const { vhost, source, destination, destinationType, routingKey, arguments: table } = binding;
  const body = { vhost, source, destination, destinationType, routingKey, arguments: table };
  confirmChange({
    title: `Unbind ${destination} from ${source}?`,
    children: (
      <p>
        The {destinationType} gets no further messages through the binding with{" "}
        {routingKey === "" ? "the empty key" : <code>{routingKey}</code>} <Text>{pairsText(table)}</Text>. An
        auto-delete exchange is deleted with its last binding.
      </p>
    ),
    action: "Unbind",
    isDangerous: true,
    run: change("/amqp/binding/delete", body, `Unbound ${destination} from ${source}`, onChange),
  });
}

/** Asks for the ends that are not given. */
export const addBinding = (ends: Ends, onChange: () => void): void =>
  openDialog(<AddBinding ends={ends} onChange={onChange} />);

function AddBinding({ ends, onChange }: { readonly ends: Ends; readonly onChange: () => void }) {
  const [{ pairs, ...form }, bind] = useForm(() => ({
    source: "",
    destination: "",
    destinationType: "queue" as Binding["destinationType"],
    routingKey: "",
    pairs: [] as readonly Pair[],
    ...ends,
  }));
  const { vhost, source, destination, destinationType } = form;
  const missing = needsOf(form).find(lacks);
  const title = ends.destination
    ? `Bind ${destination} to an exchange`
    : ends.source
      ? `Add a binding from ${source}`
      : "Add a binding";
  return (
    <Dialog title={title} wide>
      {ends.source === undefined && (
        <NamePicker label="From exchange" kind="exchange" vhost={vhost} {...bind("source")} />
      )}
      {ends.destination === undefined && (
        <div class="side-by-side">
          <NamePicker
            key={destinationType}
            label={`To ${destinationType}`}
            kind={destinationType}
            vhost={vhost}
            {...bind("destination")}
          />
          <Field label="Kind" options={optionsOf(["queue", "exchange"])} {...bind("destinationType")} />
        </div>
      )}
      <Field
        label="Routing key"
        {...bind("routingKey")}
        note="For a topic exchange, * matches one word and # any number of words."
      />
      <PairsField title="Arguments" thing="Argument" hints={BINDING_HINTS} {...bind("pairs")} />
      {missing !== undefined && <p class="note bad">{reasonOf(missing)}</p>}
      <ActionRow
        action="Bind"
        isReady={source !== "" && destination !== "" && missing === undefined && arePairsValid(pairs)}
        run={change(
          "/amqp/binding/declare",
          { ...form, arguments: objectOfPairs(pairs) },
          `Bound ${destination} to ${source}`,
          onChange,
        )}
      />
    </Dialog>
  );
}

interface IncomingProps {
  readonly kind: Binding["destinationType"];
  readonly details: AmqpDetails<Binding["destinationType"]>;
  readonly onChange: () => void;
}

/** The section with the bindings that lead to a queue or an exchange. */
export function IncomingBindings({ kind, details: { object, incoming, incomingTotal }, onChange }: IncomingProps) {
  const { vhost, name } = object;
  const title = kind === "queue" ? "Bindings" : "Bindings to this exchange";
  const columns = [...BINDING_COLUMNS.incoming, ...(offersChanges() ? [bindingActions(onChange)] : [])];
  return (
    <section>
      <header class="section-head">
        <h2>{title}</h2>
        <ActionButton
          needs={(kind === "queue" ? onQueue : onExchange)("write", object)}
          onClick={() => addBinding({ vhost, destination: name, destinationType: kind }, onChange)}
        >
          Bind to an exchange
        </ActionButton>
      </header>
      {incoming.length > 0 && <Table label={title} columns={columns} rows={incoming} keyOf={keyOfBinding} />}
      <p class="muted more">
        {incomingTotal > incoming.length && (
          <>
            <a href={amqpLinks.list(vhost, "binding", name)}>Show all {plural(incomingTotal, "binding")}.</a>{" "}
          </>
        )}
        {kind === "queue" && "The default exchange always routes to this queue by its name."}
        {kind === "exchange" && incomingTotal === 0 && "No other exchange routes to this one."}
      </p>
    </section>
  );
}
