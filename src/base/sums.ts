/** Sums over lists, for code that does not run in every turn. */

export const sum = (values: readonly number[]): number => sumOf(values, (value) => value);

export const sumOf = <Item>(items: readonly Item[], amountOf: (item: Item) => number): number =>
  items.reduce((total, item) => total + amountOf(item), 0);
