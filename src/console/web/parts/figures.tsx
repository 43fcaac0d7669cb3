import type { ComponentChildren } from "preact";

/** A few large numbers with their names. */
export const Figures = ({
  figures,
}: {
  readonly figures: readonly {
    readonly name: string;
    readonly value: ComponentChildren;
    readonly more?: ComponentChildren;
  }[];
}) => (
  <dl class="figures">
    {figures.map(({ name, value, more }) => (
      <div key={name}>
        <dt>{name}</dt>
        <dd>
          {value}
          {more !== undefined && <small>{more}</small>}
        </dd>
      </div>
    ))}
  </dl>
);
