/**
 * How an online backup gets a copy of a durable state from the running server. The backup knows
 * only the directory, so both talk through files in `tmp/`:
 *
 * 1. The backup creates `copy-ID.wanted`, and again whenever the server has deleted it. So each
 *    sees that the other is alive.
 * 2. The server writes the copy, and then `copy-ID.reply` with its name or with an error.
 * 3. The server removes both when no request has come for a while. Until then it keeps its log.
 */

export const REQUEST_NAME = /^copy-([0-9a-f-]{36})\.wanted$/;
export const requestName = (id: string): string => `copy-${id}.wanted`;
export const replyName = (id: string): string => `copy-${id}.reply`;

/** `name` is that of a directory in `tmp/`, which takes the place of `sm/` in the backup. */
export type BackupReply = { readonly name: string } | { readonly error: string };

/** How often the server looks for requests. */
export const POLL_MS = 1000;
/** After so many polls without a sign of the other side, either gives up. */
export const SILENT_POLLS = 15;
