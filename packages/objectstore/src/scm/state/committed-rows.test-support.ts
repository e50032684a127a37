import type { ClusterOptions } from '../cluster.js';

/** A database whose rows, by their whole keys, are all in memory, or must all be loaded. */
export function committedRows(
  rowOf: (key: string) => unknown = () => undefined,
  isCold = false,
): ClusterOptions['database'] {
  return () => ({
    peek: ({ prefix }, key) => (isCold ? undefined : { row: rowOf(prefix + key) as never }),
    load: async ({ prefix }, key) => rowOf(prefix + key) as never,
  });
}
