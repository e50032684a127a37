/**
 * The binding frees a scan's page and a batch only when V8 finalizes their small handles. V8 does
 * not know their size, so a process with a quiet heap would keep hundreds of megabytes.
 */
const LIMIT_BYTES = 12 * 1024 * 1024;
/** Beside the text of its key and its record. */
const ROW_BYTES = 96;

let collect: (() => void) | undefined;
let bytes = 0;

/** For a process whose heap is so small that a full collection takes a few milliseconds. */
export function collectGarbageWith(collector: (() => void) | undefined): void {
  collect = collector;
}

export function noteGarbage(rows: Iterable<readonly [string, string | undefined]>): void {
  if (collect === undefined) return;
  for (const [key, record = ''] of rows) bytes += ROW_BYTES + key.length + record.length;
  if (bytes < LIMIT_BYTES) return;
  bytes = 0;
  collect();
}
