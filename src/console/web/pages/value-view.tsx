import { useSignal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useMemo } from "preact/hooks";
import type { Data, WholeRecord } from "../../api/messages.ts";
import { formatBytes, formatCount } from "../model/format.ts";
import { hexLines } from "../model/hex.ts";
import { type JsonNode, parseJsonTree } from "../model/json-tree.ts";
import { Choice } from "../parts/choice.tsx";
import { JsonView } from "./json-view.tsx";
import { readable } from "./preview.tsx";

type View = "json" | "text" | "hex";

const NAMES: Readonly<Record<View, string>> = { json: "JSON", text: "Text", hex: "Hex" };
/** Larger values are not sent whole. */
const WHOLE_BYTES_MAX = 1_000_000;

export const isWhole = ({ bytes }: Data): boolean => bytes <= WHOLE_BYTES_MAX;
export const isWholeRecord = ({ key, value, headers }: WholeRecord): boolean =>
  [key, value, ...headers.map((header) => header.value)].every(isWhole);

/** A value as a JSON tree, as text or as hexadecimal digits: always as text nodes, never as markup. */
export function ValueView({ data: raw, actions }: { readonly data: Data; readonly actions?: ComponentChildren }) {
  const data = readable(raw);
  const { decoded } = raw;
  const tree = useMemo(() => (data.kind === "json" && isWhole(data) ? parseJsonTree(data.preview) : undefined), [data]);
  const views: View[] = [
    ...(tree === undefined ? [] : ["json" as const]),
    ...(data.kind === "binary" ? [] : ["text" as const]),
    "hex",
  ];
  const chosen = useSignal<View>(views[0] ?? "text");
  return (
    <div class="data">
      <div class="data-head">
        {data.bytes > 0 && (
          <Choice
            label="Show the value as"
            options={views.map((value) => ({ value, text: NAMES[value] }))}
            value={chosen.value}
            onChange={(view) => {
              chosen.value = view;
            }}
          />
        )}
        <div class="actions">{actions}</div>
      </div>
      {data.kind === "none" && <p class="muted">The record has no value.</p>}
      {data.kind !== "none" && data.bytes === 0 && <p class="muted">The value is empty.</p>}
      {!isWhole(data) && (
        <p class="muted">The value has {formatBytes(data.bytes)}. This is its beginning; download it to see all.</p>
      )}
      {decoded && (
        <p class="muted">
          {"problem" in decoded ? `Not decoded: ${decoded.problem}.` : `${decoded.format}, schema ${decoded.schemaId}`}
        </p>
      )}
      {data.bytes > 0 && <Content data={chosen.value === "hex" ? raw : data} view={chosen.value} tree={tree} />}
    </div>
  );
}

function Content({
  data: { kind, preview },
  view,
  tree,
}: {
  readonly data: Data;
  readonly view: View;
  readonly tree: JsonNode | undefined;
}) {
  const bytes = useMemo(
    () => (kind === "binary" ? Uint8Array.fromHex(preview) : new TextEncoder().encode(preview)),
    [kind, preview],
  );
  if (view === "json" && tree !== undefined) return <JsonView node={tree} />;
  if (view === "hex")
    return <LongText key="hex" unit="bytes" length={bytes.length} textOf={(end) => hexLines(bytes, end).join("\n")} />;
  const direction = kind === "text" ? "auto" : "ltr";
  return (
    <LongText
      key="text"
      unit="characters"
      direction={direction}
      length={preview.length}
      textOf={(end) => preview.slice(0, end)}
    />
  );
}

/**
 * This many characters are shown at first, and ten times as many after each click, because browsers are slow with long
 * texts.
 */
const SHOWN = 20_000;
const GROWTH = 10;

interface LongTextProps {
  /** The length of the whole text, in the unit that `unit` names. */
  readonly length: number;
  readonly unit: "characters" | "bytes";
  /** `auto`: the direction of the first letter. */
  readonly direction?: "ltr" | "auto";
  /** Returns the text of the first `end` characters or bytes. */
  readonly textOf: (end: number) => string;
}

/** A text that appears in steps. */
function LongText({ length, unit, direction = "ltr", textOf }: LongTextProps) {
  const shown = useSignal(SHOWN);
  return (
    <>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard can scroll only what has the focus. */}
      <pre tabIndex={0} dir={direction}>
        {textOf(shown.value)}
      </pre>
      {length > shown.value && (
        <p class="muted">
          The first {formatCount(shown.value)} of {formatCount(length)} {unit}{" "}
          <button
            type="button"
            class="link"
            onClick={() => {
              shown.value *= GROWTH;
            }}
          >
            Show more
          </button>
        </p>
      )}
    </>
  );
}
