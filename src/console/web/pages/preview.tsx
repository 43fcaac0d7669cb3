import type { Data } from "../../api/messages.ts";

export const PREVIEW_LENGTH = 300;
/** The number of characters before the first match that a preview shows. */
const BEFORE_MATCH = 30;

/** Returns the JSON of a key or value that a schema registry has explained, or else the data itself. */
export const readable = (data: Data): Data => (data.decoded && "data" in data.decoded ? data.decoded.data : data);

/** The beginning of a key or value, or the part around the first match of `text`. */
export function Preview({ data, text }: { readonly data: Data; readonly text?: string | undefined }) {
  const { kind, preview, bytes } = readable(data);
  if (kind === "none") return <span class="muted">none</span>;
  if (bytes === 0) return <span class="muted">empty</span>;
  if (kind === "binary")
    return <span class="muted">{preview.slice(0, PREVIEW_LENGTH).replace(/(..)(?=.)/g, "$1 ")}</span>;
  const content = <Marked preview={preview} text={text} />;
  // Text has the direction of its first letter. JSON always begins at the left.
  return kind === "text" ? <bdi>{content}</bdi> : content;
}

function Marked({ preview, text }: { readonly preview: string; readonly text: string | undefined }) {
  const match = text === undefined ? null : patternOf(text).exec(preview);
  if (match === null) return <>{preview.slice(0, PREVIEW_LENGTH)}</>;
  const start = match.index < PREVIEW_LENGTH / 3 ? 0 : match.index - BEFORE_MATCH;
  const end = match.index + match[0].length;
  return (
    <>
      {start > 0 && "… "}
      {preview.slice(start, match.index)}
      <mark>{match[0]}</mark>
      {preview.slice(end, start + PREVIEW_LENGTH)}
    </>
  );
}

/** Finds a text as the server does: without regard to case. */
const patternOf = (text: string): RegExp => new RegExp(RegExp.escape(text), "iu");

/** The beginning of a value in one line, with its key below. */
export const KeyAndValue = ({
  record: { key, value },
}: {
  readonly record: { readonly key: Data; readonly value: Data };
}) => (
  <span class="key-and-value">
    <span class="mono">
      <Preview data={value} />
    </span>
    {key.kind !== "none" && (
      <small>
        key <Preview data={key} />
      </small>
    )}
  </span>
);
