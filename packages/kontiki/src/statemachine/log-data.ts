import { stateMachineBodyOf } from '../proto/wire/index.js';
import { EntryKind, type LogEntry } from '../proto/wire/types.js';

/**
 * Returns the log data of a write's entry: the `logData` of its transaction. Returns undefined for
 * configuration and metadata entries. The result is a view of the entry: do not modify it, and copy
 * any bytes that you keep.
 */
export function logDataOf(entry: LogEntry): Uint8Array | undefined {
  return entry.kind === EntryKind.STATE_MACHINE ? stateMachineBodyOf(entry).logData : undefined;
}
