/** Shows and edits arguments, headers, properties and the definitions of policies. */
import { useEffect, useId, useRef } from "preact/hooks";
import { formatDuration } from "../../../console/web/model/format.ts";
import type { Bound } from "../../../console/web/parts/field.tsx";
import type { Column } from "../../../console/web/parts/table.tsx";
import { Text } from "../../../console/web/parts/text.tsx";
import { pairsText } from "./amqp-model.ts";
import type { Hints } from "./hints.ts";
import { type Pair, type PairType, pairProblem } from "./pairs.ts";

const TYPES: Readonly<Record<PairType, string>> = { text: "Text", number: "Number", boolean: "Boolean", json: "JSON" };
const BOOLEANS = ["true", "false"];
const NO_HINTS: Hints = new Map();

export const pairsColumn = <Item,>(
  title: string,
  of: (item: Item) => Readonly<Record<string, unknown>>,
): Column<Item> => ({
  title,
  cell: (item) => (
    <small>
      <Text>{pairsText(of(item))}</Text>
    </small>
  ),
});

interface PairsProps extends Bound<readonly Pair[]> {
  readonly title: string;
  /** What one row is, such as "Argument". */
  readonly thing: string;
  /** Each gets a button that adds its row. */
  readonly hints?: Hints;
  /** Whether only the names of the hints are valid. */
  readonly isClosed?: boolean;
}

export function PairsField({ title, thing, hints = NO_HINTS, isClosed = false, value: pairs, onChange }: PairsProps) {
  const list = useRef<HTMLFieldSetElement>(null);
  /** The control that gets the focus after the next change, because the pressed button may disappear. */
  const focus = useRef<string>(null);
  useEffect(() => {
    if (focus.current !== null) [...(list.current?.querySelectorAll<HTMLElement>(focus.current) ?? [])].at(-1)?.focus();
    focus.current = null;
  }, [pairs.length]);
  const add = (name: string): void => {
    const { type = "text", choices } = hints.get(name) ?? {};
    focus.current = name === "" ? ".pair > :nth-child(1)" : ".pair > :nth-child(2)";
    onChange([...pairs, { name, type, text: type === "boolean" ? "true" : (choices?.[0] ?? "") }]);
  };
  const remove = (at: number): void => {
    focus.current = ".pair-offers button";
    onChange(pairs.toSpliced(at, 1));
  };
  return (
    <fieldset ref={list} class="field-group">
      <legend>{title}</legend>
      <div class="pairs">
        {pairs.map((pair, at) => (
          // Names can repeat while they are typed.
          <Row
            key={at}
            label={`${thing} ${at + 1}`}
            value={pair}
            hints={hints}
            isClosed={isClosed}
            problem={pairProblem(pair, pairs)}
            onChange={(changed) => onChange(pairs.with(at, changed))}
            onRemove={() => remove(at)}
          />
        ))}
        <div class="pair-offers">
          {[...hints]
            .filter(([name]) => !pairs.some((pair) => pair.name === name))
            .map(([name, { label, note }]) => (
              <button key={name} type="button" title={`${name}: ${note}`} onClick={() => add(name)}>
                + {label}
              </button>
            ))}
          {!isClosed && (
            <button type="button" onClick={() => add("")}>
              + {hints.size === 0 ? thing : "Other"}
            </button>
          )}
        </div>
      </div>
    </fieldset>
  );
}

interface RowProps extends Bound<Pair> {
  readonly label: string;
  readonly hints: Hints;
  readonly isClosed: boolean;
  readonly problem: string | undefined;
  readonly onRemove: () => void;
}

function Row({ label, value: pair, hints, isClosed, problem, onChange, onRemove }: RowProps) {
  const noteId = useId();
  const { name, type, text } = pair;
  const hint = hints.get(name);
  const choices = type === "boolean" ? BOOLEANS : hint?.choices;
  // An empty field is not wrong yet, and its note says what to enter.
  const shownProblem = text === "" && hint !== undefined ? undefined : problem;
  const duration = hint?.isMs && Number(text) >= 1_000 ? ` This is ${formatDuration(Number(text))}.` : "";
  const typed = { type: "text", class: "mono", autocomplete: "off", spellcheck: false } as const;
  const value = {
    "aria-label": `${label}: value`,
    "aria-describedby": noteId,
    "aria-invalid": shownProblem !== undefined,
    value: text,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      onChange({ ...pair, text: currentTarget.value }),
  };
  const setType = (chosen: PairType): void =>
    onChange({ name, type: chosen, text: chosen === "boolean" && !BOOLEANS.includes(text) ? "true" : text });
  return (
    <div class="pair">
      <input
        {...typed}
        aria-label={`${label}: name`}
        placeholder="name"
        readOnly={isClosed}
        value={name}
        onInput={({ currentTarget: { value: name } }) => {
          const wanted = text === "" ? hints.get(name)?.type : undefined;
          onChange({ name, type: wanted ?? type, text: wanted === "boolean" ? "true" : text });
        }}
      />
      {choices?.includes(text) ? (
        <select {...value}>
          {choices.map((choice) => (
            <option key={choice}>{choice}</option>
          ))}
        </select>
      ) : (
        <input {...typed} {...value} placeholder="value" />
      )}
      <select
        aria-label={`${label}: type`}
        disabled={isClosed}
        value={type}
        onInput={({ currentTarget }) => setType(currentTarget.value as PairType)}
      >
        {Object.entries(TYPES).map(([option, words]) => (
          <option key={option} value={option}>
            {words}
          </option>
        ))}
      </select>
      <button type="button" aria-label={`Remove ${label.toLowerCase()}`} onClick={onRemove}>
        ×
      </button>
      <small id={noteId}>{shownProblem ?? (hint && hint.note + duration)}</small>
    </div>
  );
}
