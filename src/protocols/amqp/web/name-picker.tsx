/** A field for the name of an existing queue or exchange. The server searches, because there may be very many. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { AmqpName, StatisticsPage } from "../../../client/index.ts";
import { browserClock } from "../../../console/web/browser-clock.ts";
import { plural } from "../../../console/web/model/format.ts";
import { type Bound, Field } from "../../../console/web/parts/field.tsx";
import { usePolled } from "../../../console/web/shell/polled.ts";
import { withQuery } from "../../../console/web/shell/requests.ts";

const SUGGESTIONS_MAX = 20;
const TYPING_MS = 200;
const POLL_MS = 60_000;

interface PickerProps extends Bound<string> {
  readonly label: string;
  readonly kind: "queue" | "exchange";
  readonly vhost: string;
  /** A name that is not suggested. */
  readonly except?: string;
  readonly problem?: string | undefined;
}

export function NamePicker({ kind, vhost, except, ...field }: PickerProps) {
  const contains = useSignal(field.value);
  useEffect(() => {
    const timer = browserClock.after(TYPING_MS, () => {
      contains.value = field.value;
    });
    return () => timer.cancel();
  }, [field.value]);
  const { answer } = usePolled<StatisticsPage<AmqpName>>(
    withQuery("/amqp/objects", { kind, vhost, contains: contains.value, pageSize: SUGGESTIONS_MAX }),
    POLL_MS,
  );
  const { items = [], total } = answer ?? {};
  const isMore = total !== undefined && total > items.length;
  return (
    <Field
      {...field}
      suggestions={items.map(({ name }) => name).filter((name) => name !== "" && name !== except)}
      note={total === 0 ? `No ${kind} has this name.` : isMore ? `Type to search ${plural(total, kind)}.` : undefined}
    />
  );
}
