import type { ComponentChildren } from "preact";

export interface Column<Item> {
  readonly title: string;
  readonly cell: (item: Item) => ComponentChildren;
  /** Numbers are aligned to the right. */
  readonly numeric?: boolean;
  /** On narrow screens, this column stays beside the name. All others form a second line. */
  readonly main?: boolean;
  /** The order that a click on the title selects. */
  readonly order?: string;
}

interface Selection<Item> {
  readonly chosen: readonly Item[];
  readonly onChoose: (items: readonly Item[]) => void;
  readonly labelOf: (item: Item) => string;
}

interface TableProps<Item> {
  /** Names the table for screen readers. */
  readonly label: string;
  /** The first column names the row. */
  readonly columns: readonly Column<Item>[];
  readonly rows: readonly Item[];
  readonly keyOf: (item: Item) => string | number;
  /** The page that a row opens. */
  readonly href?: ((item: Item) => string) | undefined;
  readonly order?: string;
  readonly onOrder?: (order: string) => void;
  /** Marks a row, for example because a link points to it. */
  readonly isMarked?: (item: Item) => boolean;
  /** Gives each row a checkbox. */
  readonly selection?: Selection<Item> | undefined;
}

/**
 * A table whose rows become cards of two lines on narrow screens. The roles are explicit, because browsers drop those
 * of tables with another layout.
 */
export function Table<Item>({
  label,
  columns,
  rows,
  keyOf,
  href,
  order,
  onOrder,
  isMarked,
  selection,
}: TableProps<Item>) {
  const [name, ...others] = columns;
  if (name === undefined) return null;
  return (
    <table role="table" aria-label={label}>
      <thead role="rowgroup">
        <tr role="row">
          {columns.map((column) => (
            <Head key={column.title} column={column} order={order} onOrder={onOrder} />
          ))}
        </tr>
      </thead>
      <tbody role="rowgroup">
        {rows.map((item) => (
          <tr
            key={keyOf(item)}
            role="row"
            class={isMarked?.(item) || selection?.chosen.includes(item) ? "marked" : ""}
            onClick={href && openRow}
          >
            <th scope="row" role="rowheader">
              {selection !== undefined && <RowCheck item={item} {...selection} />}
              {href === undefined ? name.cell(item) : <RowLink href={href(item)}>{name.cell(item)}</RowLink>}
            </th>
            {others.map((column) => (
              <td
                key={column.title}
                role="cell"
                class={`${column.numeric ? "numeric" : ""} ${column.main ? "main" : ""}`}
                data-title={column.title}
              >
                {column.cell(item)}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

function RowCheck<Item>({ item, chosen, onChoose, labelOf }: Selection<Item> & { readonly item: Item }) {
  const isChosen = chosen.includes(item);
  const toggle = (): void => onChoose(isChosen ? chosen.filter((other) => other !== item) : [...chosen, item]);
  return (
    <label class="row-check">
      <input type="checkbox" aria-label={labelOf(item)} checked={isChosen} onChange={toggle} />
    </label>
  );
}

const RowLink = ({ href, children }: { readonly href: string; readonly children: ComponentChildren }) => (
  <a href={href} data-row="">
    {children}
  </a>
);

/** A click anywhere in a row opens its link, unless it ends the selection of text or hits another control. */
function openRow(event: MouseEvent): void {
  const { target, currentTarget } = event;
  if (
    !(target instanceof Element) ||
    !(currentTarget instanceof Element) ||
    target.closest("a, button, details, label") !== null
  )
    return;
  if (getSelection()?.isCollapsed === false) return;
  currentTarget.querySelector<HTMLAnchorElement>("a[data-row]")?.click();
}

function Head<Item>({
  column,
  order,
  onOrder,
}: {
  readonly column: Column<Item>;
  readonly order: string | undefined;
  readonly onOrder: ((order: string) => void) | undefined;
}) {
  const { title, numeric, order: own } = column;
  const isChosen = own !== undefined && own === order;
  const direction = own === "name" ? "ascending" : "descending";
  return (
    <th scope="col" role="columnheader" class={numeric ? "numeric" : ""} {...(isChosen && { "aria-sort": direction })}>
      {own === undefined || onOrder === undefined ? (
        title
      ) : (
        <button type="button" class="order" onClick={() => onOrder(own)}>
          {title}
          <span aria-hidden="true">{isChosen ? (own === "name" ? "↑" : "↓") : ""}</span>
        </button>
      )}
    </th>
  );
}
