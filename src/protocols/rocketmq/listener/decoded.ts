/** Converts a generated type to the exact type of the deserialized message: with read-only properties, any number for an enum, and a union for a `oneof`. */
export type Decoded<Value> = Value extends number
  ? number
  : Value extends string | boolean | Buffer | null | undefined
    ? Value
    : Value extends readonly (infer Item)[]
      ? readonly Decoded<Item>[]
      : [OneofName<Value>] extends [never]
        ? { readonly [Key in keyof Value as Exclude<Key, OptionalMark>]: Decoded<Value[Key]> }
        : DecodedOneof<Value, OneofName<Value>>;

/** The name of the second property that the generator adds for every `optional` field. */
type OptionalMark = `_${string}`;

/** The name of the property that identifies the sent field of a `oneof`. The type of this property is a union of the names of other properties. */
type OneofName<Value> = {
  [Key in keyof Value]-?: Key extends OptionalMark
    ? never
    : string extends NonNullable<Value[Key]>
      ? never
      : NonNullable<Value[Key]> extends keyof Value
        ? Key
        : never;
}[keyof Value];

type DecodedOneof<Value, Name extends keyof Value> = {
  readonly [Key in keyof Value as Exclude<Key, Name | NonNullable<Value[Name]> | OptionalMark>]: Decoded<Value[Key]>;
} & (
  | {
      [Field in keyof Value & NonNullable<Value[Name]>]: { readonly [Key in Name]: Field } & { readonly [Key in Field]: Decoded<NonNullable<Value[Key]>> };
    }[keyof Value & NonNullable<Value[Name]>]
  | { readonly [Key in Name]?: undefined }
);
