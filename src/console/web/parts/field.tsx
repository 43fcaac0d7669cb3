import { signal } from "@preact/signals";
import type { ComponentChildren } from "preact";
import { useId, useMemo } from "preact/hooks";

export interface Bound<Value> {
  readonly value: Value;
  readonly onChange: (value: Value) => void;
}

export type Bind<Form> = <Name extends keyof Form>(name: Name) => Bound<Form[Name]>;

/** Returns the values of a form, and a function that connects a field to one of them. */
export function useForm<Form>(initial: () => Form): readonly [Form, Bind<Form>] {
  const form = useMemo(() => signal(initial()), []);
  const bind: Bind<Form> = (name) => ({
    value: form.value[name],
    onChange(value) {
      form.value = { ...form.value, [name]: value };
    },
  });
  return [form.value, bind];
}

interface FieldProps<Value> extends Bound<Value> {
  readonly label: string;
  /** Makes the field a text area with this height. */
  readonly rows?: number;
  /** Makes the field a menu. Maps the values to their texts. */
  readonly options?: Readonly<Record<string, string>> | undefined;
  /** Texts that the browser offers while the user types. */
  readonly suggestions?: readonly string[];
  /** Hides the text, and keeps browsers from filling in a saved password. */
  readonly isSecret?: boolean;
  readonly placeholder?: string | undefined;
  readonly note?: string | undefined;
  /** Marks the field as invalid, and replaces the note. */
  readonly problem?: string | undefined;
}

export function Field<Value extends string>({
  label,
  value,
  onChange,
  rows,
  options,
  suggestions,
  isSecret,
  placeholder = "",
  note,
  problem,
}: FieldProps<Value>) {
  const id = useId();
  const onInput = ({ currentTarget }: { readonly currentTarget: { readonly value: string } }): void =>
    onChange(currentTarget.value as Value);
  const common = { id, value, onInput, "aria-invalid": problem !== undefined, "aria-describedby": `${id}-note` };
  const typed = { ...common, class: "mono", placeholder, spellcheck: false };
  const line = isSecret ? (
    <input type="password" autocomplete="new-password" {...typed} />
  ) : (
    <input type="text" autocomplete="off" {...(suggestions && { list: `${id}-list` })} {...typed} />
  );
  return (
    <div class="field">
      <label for={id}>{label}</label>
      {options === undefined && (rows === undefined ? line : <textarea rows={rows} {...typed} />)}
      {options !== undefined && (
        <select {...common}>
          {Object.entries(options).map(([option, text]) => (
            <option key={option} value={option}>
              {text}
            </option>
          ))}
        </select>
      )}
      <small id={`${id}-note`} aria-live="polite">
        {problem ?? note}
      </small>
      {suggestions !== undefined && (
        <datalist id={`${id}-list`}>
          {suggestions.map((text) => (
            <option key={text} value={text} />
          ))}
        </datalist>
      )}
    </div>
  );
}

export const Check = ({ value, onChange, children }: Bound<boolean> & { readonly children: ComponentChildren }) => (
  <label class="check">
    <input type="checkbox" checked={value} onChange={({ currentTarget }) => onChange(currentTarget.checked)} />
    {children}
  </label>
);

/** The options of a menu whose texts are its values. */
export const optionsOf = (values: readonly string[]): Record<string, string> =>
  Object.fromEntries(values.map((value) => [value, value]));

/** Related fields side by side. */
export const FieldGroup = ({
  title,
  note,
  children,
}: {
  readonly title: string;
  readonly note?: string | undefined;
  readonly children: ComponentChildren;
}) => (
  <fieldset class="field-group">
    <legend>{title}</legend>
    <div>{children}</div>
    {note !== undefined && <small>{note}</small>}
  </fieldset>
);
