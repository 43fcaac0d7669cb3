import { isJsonObject } from "../../base/is-json-object.ts";
import { shortened, shown } from "../../base/shown.ts";
import { QuireError } from "../../client/index.ts";

/** Refuses a field of a request. @throws QuireError INVALID_FIELD */
export function refuseField(field: string, value: unknown, remedy: string): never {
  const description = value === undefined ? `${field} is missing; ${remedy}` : `${field} is ${shown(value)}; ${remedy}`;
  throw new QuireError("INVALID_FIELD", description, { details: { field }, fields: [{ field, description }] });
}

/**
 * Reads the fields of a request. Unknown and invalid fields are refused with the name, the value and the remedy,
 * because a misspelt field could otherwise change something else than the user wants. All methods return undefined if
 * the field is missing, and throw INVALID_FIELD if it is invalid.
 */
export class Fields {
  readonly #path: string;
  readonly #values: Readonly<Record<string, unknown>>;
  readonly #areNumbersText: boolean;

  private constructor(
    path: string,
    values: Readonly<Record<string, unknown>>,
    known: readonly string[],
    areNumbersText: boolean,
  ) {
    this.#path = path;
    this.#values = values;
    this.#areNumbersText = areNumbersText;
    const unknown = Object.keys(values).find((name) => !known.includes(name));
    if (unknown !== undefined)
      refuseField(
        path + shortened(unknown),
        values[unknown],
        `there is no such field; use ${known.length === 0 ? "none" : known.join(", ")}`,
      );
  }

  /** Reads an object of a JSON body. */
  static ofBody(body: unknown, known: readonly string[]): Fields {
    return isJsonObject(body)
      ? new Fields("", body, known, false)
      : refuseField("the body", body, "send a JSON object");
  }

  static ofQuery(query: URLSearchParams, known: readonly string[]): Fields {
    // Only known names are looked up, because each lookup reads the whole query.
    const repeated = known.find((name) => query.getAll(name).length > 1);
    if (repeated !== undefined) refuseField(repeated, query.getAll(repeated), "name it once");
    return new Fields("", Object.fromEntries(query), known, true);
  }

  has(name: string): boolean {
    return this.#values[name] !== undefined;
  }

  isNull(name: string): boolean {
    return this.#values[name] === null;
  }

  isList(name: string): boolean {
    return Array.isArray(this.#values[name]);
  }

  isText(name: string): boolean {
    return typeof this.#values[name] === "string";
  }

  text(name: string): string | undefined {
    return this.#read(name, "use text", (value) => (typeof value === "string" ? value : undefined));
  }

  requiredText(name: string): string {
    return this.required(name, this.text(name));
  }

  flag(name: string): boolean | undefined {
    const parsed = (value: unknown): unknown =>
      this.#areNumbersText && (value === "true" || value === "false") ? value === "true" : value;
    return this.#read(name, "use true or false", (value) =>
      typeof parsed(value) === "boolean" ? parsed(value) === true : undefined,
    );
  }

  wholeNumber(name: string, { min = 0, max = Number.MAX_SAFE_INTEGER } = {}): number | undefined {
    const remedy =
      max === Number.MAX_SAFE_INTEGER
        ? `use a whole number of ${min} or more`
        : `use a whole number from ${min} to ${max}`;
    return this.#read(name, remedy, (value) => {
      const number =
        this.#areNumbersText && typeof value === "string" && /^\d{1,16}$/.test(value) ? Number(value) : value;
      return typeof number === "number" && Number.isSafeInteger(number) && number >= min && number <= max
        ? number
        : undefined;
    });
  }

  oneOf<Name extends string>(name: string, names: readonly Name[]): Name | undefined {
    return this.#read(name, `use ${names.join(", ")}`, (value) => names.find((known) => known === value));
  }

  object(name: string, known: readonly string[]): Fields | undefined {
    const value = this.#read(name, "use an object", (given) => (isJsonObject(given) ? given : undefined));
    return value === undefined ? undefined : new Fields(`${this.#path}${name}.`, value, known, false);
  }

  /** Reads an object whose names the user chooses. */
  pairs(name: string): Readonly<Record<string, unknown>> | undefined {
    return this.#read(name, "use an object", (given) => (isJsonObject(given) ? given : undefined));
  }

  list(name: string, lengthMax: number): readonly unknown[] | undefined {
    return this.#read(name, `use a list of at most ${lengthMax} items`, (value) =>
      Array.isArray(value) && value.length <= lengthMax ? value : undefined,
    );
  }

  /** Reads a list of objects. */
  objects(name: string, lengthMax: number, known: readonly string[]): readonly Fields[] | undefined {
    return this.list(name, lengthMax)?.map((item, at) => {
      const path = `${this.#path}${name}[${at}]`;
      return isJsonObject(item) ? new Fields(`${path}.`, item, known, false) : refuseField(path, item, "use an object");
    });
  }

  /**
   * Returns `value`, which one of the other methods has read.
   *
   * @throws QuireError INVALID_FIELD if the field is missing
   */
  required<Value>(name: string, value: Value | undefined): Value {
    return value ?? refuseField(this.#path + name, undefined, "every request needs it");
  }

  /** Refuses the value of a field for another reason. */
  refuse(name: string, remedy: string): never {
    return refuseField(this.#path + name, this.#values[name], remedy);
  }

  #read<Value>(name: string, remedy: string, read: (value: unknown) => Value | undefined): Value | undefined {
    const value = this.#values[name];
    return value === undefined ? undefined : (read(value) ?? refuseField(this.#path + name, value, remedy));
  }
}

type Given<Options> = { [Name in keyof Options]?: Exclude<Options[Name], undefined> };

/** Returns the options without those that are undefined, which then get their defaults. */
export function given<Options extends object>(options: Options): Given<Options> {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined)) as Given<Options>;
}
