/** The page of one exchange. */
import type { AmqpDetails, AmqpName } from "../../../client/index.ts";
import { Page } from "../../../console/web/parts/page.tsx";
import { PagedTable } from "../../../console/web/parts/paged-table.tsx";
import { ActionButton } from "../../../console/web/parts/permitted.tsx";
import { Loaded } from "../../../console/web/parts/state.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { usePolled } from "../../../console/web/shell/polled.ts";
import { withQuery } from "../../../console/web/shell/requests.ts";
import { offersChanges } from "../../../console/web/shell/rights.ts";
import { onExchange } from "../model/amqp-permissions.ts";
import { amqpLinks } from "./amqp-links.ts";
import { exchangeFeatures, exchangeName } from "./amqp-model.ts";
import { addBinding, BINDING_COLUMNS, bindingActions, IncomingBindings, keyOfBinding } from "./bindings.tsx";
import { deleteExchange } from "./exchange-changes.tsx";
import { publishMessage } from "./publish-message.tsx";
import { Settings } from "./settings.tsx";

const POLL_MS = 5_000;

export function AmqpExchangePage(at: AmqpName) {
  const { vhost, name } = at;
  const polled = usePolled<AmqpDetails<"exchange">>(
    withQuery("/amqp/object", { kind: "exchange", vhost, name }),
    POLL_MS,
  );
  const { answer, retry: onChange } = polled;
  const actions = answer && (
    <>
      {!answer.object.internal && (
        <ActionButton
          needs={onExchange("write", at)}
          onClick={() => publishMessage({ vhost, exchange: name }, onChange)}
        >
          Publish
        </ActionButton>
      )}
      {name !== "" && !name.startsWith("amq.") && (
        <ActionButton needs={onExchange("delete", at)} onClick={() => deleteExchange(at)}>
          Delete
        </ActionButton>
      )}
    </>
  );
  return (
    <Page
      title={exchangeName(at)}
      above={{ href: amqpLinks.list(vhost, "exchange"), text: "AMQP exchanges" }}
      actions={actions}
    >
      <Loaded polled={polled} rows={8}>
        {(details) => (
          <>
            <div class="notes">
              <p class="muted">
                Exchange in the virtual host <Text>{vhost}</Text>:{" "}
                {[details.object.type, exchangeFeatures(details.object) || "durable"].join(", ")}.
                {name === "" && " It routes each message to the queue that its routing key names, and has no bindings."}
              </p>
            </div>
            {name !== "" && (
              <>
                <OutgoingBindings vhost={vhost} name={name} />
                <IncomingBindings kind="exchange" details={details} onChange={onChange} />
                <Settings details={details} prefix="" onChange={onChange} />
              </>
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

const OutgoingBindings = ({ vhost, name }: AmqpName) => (
  <section class="fresh">
    <h2>Bindings from this exchange</h2>
    <PagedTable
      path={withQuery("/amqp/objects", { kind: "binding", vhost, source: name })}
      thing="binding"
      searched="names or key"
      columns={BINDING_COLUMNS.outgoing}
      actions={offersChanges() ? bindingActions : undefined}
      tools={(reload) => (
        <ActionButton
          needs={onExchange("read", { vhost, name })}
          onClick={() => addBinding({ vhost, source: name }, reload)}
        >
          Add a binding
        </ActionButton>
      )}
      keyOf={keyOfBinding}
      orderDefault="name"
      pollMs={POLL_MS}
      empty={<p class="muted">The exchange has no bindings, so it routes no message to a queue.</p>}
    />
  </section>
);
