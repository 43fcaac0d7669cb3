/** Sorts a list for people by the names that it shows, without regard to case. Equal names keep their order. */
export const sortedByName = <Row>(rows: readonly Row[], nameOf: (row: Row) => string): Row[] =>
  rows
    .map((row) => ({ row, name: nameOf(row).toLowerCase() }))
    .sort((a, b) => Number(a.name > b.name) - Number(a.name < b.name))
    .map(({ row }) => row);
