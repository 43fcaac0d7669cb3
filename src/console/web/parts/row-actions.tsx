import type { Column } from "./table.tsx";

/** The buttons of a row by their texts. False omits one. */
type RowActions = Readonly<Record<string, (() => void) | false>>;

/** Returns the last column of a table. `nameOf` tells screen readers the row of a button. */
export const rowActions = <Item,>(
  nameOf: (item: Item) => string,
  actionsOf: (item: Item) => RowActions,
): Column<Item> => ({
  title: "Actions",
  cell: (item) => (
    <span class="row-actions">
      {Object.entries(actionsOf(item)).map(
        ([text, onClick]) =>
          onClick && (
            <button key={text} type="button" aria-label={`${text}: ${nameOf(item)}`} onClick={onClick}>
              {text}
            </button>
          ),
      )}
    </span>
  ),
});
