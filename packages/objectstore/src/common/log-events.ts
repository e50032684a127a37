/** The events that lines of the store's log carry, so that no code has to match their text. */
import type { Logger } from 'kontiki';
import { eventOf, type RaftLogEvent, withEvent } from 'kontiki/internal';

type Fields = Parameters<Logger['log']>[2];

type StoreLogEvent =
  | { readonly code: 'disk-failed'; readonly path: string; readonly isIoError: boolean }
  | { readonly code: 'drives-awaited'; readonly error: Error }
  | { readonly code: 'database-rebuilding'; readonly directory: string }
  | {
      readonly code: 'voters-changed';
      readonly service: string;
      readonly voters: readonly string[];
    }
  | {
      readonly code:
        | 'block-restored'
        | 'close-forced'
        | 'backup-damaged'
        | 'container-corrupt'
        | 'container-moved-to-disk'
        | 'container-repaired'
        | 'database-rebuilt'
        | 'disk-back'
        | 'disk-read-only'
        | 'folder-adopted'
        | 'host-ended'
        | 'manifest-adopted'
        | 'pieces-recovered'
        | 'mark-mismatched'
        | 'member-rejoining'
        | 'metadata-copied'
        | 'metadata-copies-differ'
        | 'metadata-copy-dropped'
        | 'metadata-set-aside'
        | 'node-stopping'
        | 'pipeline-failed'
        | 'raft-log-skipped'
        | 'replica-moving'
        | 'shard-set-adopted';
    };

/** A node's log adds to each event of Raft the role and the group that have logged it. */
export type LogEvent =
  | StoreLogEvent
  | (RaftLogEvent & { readonly nodeRole?: string; readonly group?: string | undefined });

/** Returns the `fields` argument for a line that reports this event. */
export const logEvent = (event: LogEvent, fields?: Fields): Fields =>
  withEvent<LogEvent>(event, fields);

export const logEventOf = (fields: Fields): LogEvent | undefined =>
  eventOf(fields) as LogEvent | undefined;
