/** The dialogs that declare and delete an exchange. */
import type { AmqpName, AmqpObjects } from "../../../client/index.ts";
import { change } from "../../../console/web/parts/change.ts";
import { ActionRow, confirmChange } from "../../../console/web/parts/confirm.tsx";
import { Dialog, openDialog } from "../../../console/web/parts/dialog.tsx";
import { Check, Field, optionsOf, useForm } from "../../../console/web/parts/field.tsx";
import { lacks, reasonOf } from "../../../console/web/shell/rights.ts";
import { onExchange } from "../model/amqp-permissions.ts";
import { EXCHANGE_TYPES } from "../model/topology.ts";
import { amqpLinks } from "./amqp-links.ts";
import { exchangeHints } from "./hints.ts";
import { arePairsValid, objectOfPairs, type Pair } from "./pairs.ts";
import { PairsField } from "./pairs-field.tsx";

type Type = AmqpObjects["exchange"]["type"];

const TYPE_NOTES: Readonly<Record<Type, string>> = {
  direct: "Routes to the bindings whose key equals the routing key.",
  fanout: "Routes to all bindings.",
  topic: "Routes by patterns such as orders.*.paid or orders.#.",
  headers: "Routes by the headers of a message.",
  "x-delayed-message": "Holds a message for the milliseconds in its header x-delay.",
  "x-consistent-hash": "Spreads routing keys over the bindings, whose keys are weights.",
};
const ROUTING_TYPES = optionsOf(EXCHANGE_TYPES.filter((type) => type !== "x-delayed-message"));

export const declareExchange = (vhost: string): void => openDialog(<DeclareExchange vhost={vhost} />);

function DeclareExchange({ vhost }: { readonly vhost: string }) {
  const [{ pairs, routingType, ...form }, bind] = useForm(() => ({
    name: "",
    type: "direct" as Type,
    routingType: "direct" as Type,
    durable: true,
    autoDelete: false,
    internal: false,
    pairs: [] as readonly Pair[],
  }));
  const { name, type } = form;
  const isDelaying = type === "x-delayed-message";
  const needs = onExchange("create", { vhost, name });
  const problem = name !== "" && lacks(needs) ? reasonOf(needs) : undefined;
  const table = { ...(isDelaying && { "x-delayed-type": routingType }), ...objectOfPairs(pairs) };
  return (
    <Dialog title={`Declare an exchange in ${vhost}`} wide>
      <Field label="Name" {...bind("name")} problem={problem} />
      <Field label="Type" options={optionsOf(EXCHANGE_TYPES)} {...bind("type")} note={TYPE_NOTES[type]} />
      {isDelaying && (
        <Field label="Routes like" options={ROUTING_TYPES} {...bind("routingType")} note={TYPE_NOTES[routingType]} />
      )}
      <div>
        <Check {...bind("durable")}>Durable: clients must declare it with the same flag</Check>
        <Check {...bind("autoDelete")}>Auto-delete: delete it with its last binding</Check>
        <Check {...bind("internal")}>Internal: only other exchanges may route to it</Check>
      </div>
      <PairsField
        title="Arguments"
        thing="Argument"
        hints={exchangeHints(isDelaying ? routingType : type)}
        {...bind("pairs")}
      />
      <ActionRow
        action="Declare the exchange"
        isReady={name !== "" && problem === undefined && arePairsValid(pairs)}
        run={change("/amqp/exchange/declare", { vhost, ...form, arguments: table }, `Declared the exchange ${name}`)}
        destination={() => amqpLinks.object("exchange", { vhost, name })}
      />
    </Dialog>
  );
}

export const deleteExchange = ({ vhost, name }: AmqpName): void =>
  confirmChange({
    title: `Delete the exchange ${name}?`,
    children: (
      <p>
        The exchange is deleted with all its bindings, and clients that publish to it get an error. Its queues keep
        their messages. This cannot be undone.
      </p>
    ),
    action: "Delete the exchange",
    isDangerous: true,
    run: change("/amqp/exchange/delete", { vhost, name }, `Deleted the exchange ${name}`),
    destination: () => amqpLinks.list(vhost, "exchange"),
  });
