import { useState } from 'preact/hooks';

export interface Paging<Cursor> {
  /** Undefined on the first page. */
  readonly cursor: Cursor | undefined;
  readonly number: number;
  forward(cursor: Cursor): void;
  back(): void;
}

/** Remembers the cursors of the pages so far. A new `scope` starts at the first page. */
export function usePaging<Cursor>(scope: string): Paging<Cursor> {
  const [state, setState] = useState({ scope, cursors: [] as Cursor[] });
  const cursors = state.scope === scope ? state.cursors : [];
  return {
    cursor: cursors.at(-1),
    number: cursors.length + 1,
    forward(cursor) {
      if (cursor !== cursors.at(-1)) setState({ scope, cursors: [...cursors, cursor] });
    },
    back: () => setState({ scope, cursors: cursors.slice(0, -1) }),
  };
}

export function Pager<Cursor>({ paging, next }: { paging: Paging<Cursor>; next: Cursor | null }) {
  if (paging.number === 1 && next === null) return null;
  return (
    <nav class="pager" aria-label="Pages">
      <span>Page {paging.number}</span>
      <button type="button" disabled={paging.number === 1} onClick={paging.back}>
        Previous
      </button>
      <button
        type="button"
        disabled={next === null}
        onClick={() => next !== null && paging.forward(next)}
      >
        Next
      </button>
    </nav>
  );
}
