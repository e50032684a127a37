import { playAll } from './script.js';
import type { PlayedStore, Reply, Step } from './steps.js';

interface Recorded extends Reply {
  /** The fencing token is larger than all before it; its number is the store's own. */
  readonly isNewest?: boolean;
}

const REVISIONS = ['revision', 'created'];

/** Drops empty, false and zero fields, and sorts the others by name. */
function plain(value: unknown, nameOf: (revision: number) => string): unknown {
  if (Array.isArray(value)) return value.map((one) => plain(one, nameOf));
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value)
    .filter(([, field]) => Boolean(field) && !(Array.isArray(field) && field.length === 0))
    .map(([key, field]) => [key, REVISIONS.includes(key) ? nameOf(field) : plain(field, nameOf)])
    .sort(([a], [b]) => (String(a) < String(b) ? -1 : 1));
  return Object.fromEntries(fields);
}

/**
 * A store's replies to the script, by title. Revision numbers differ between the stores, so each
 * is replaced by the title of the write that created it.
 */
export async function transcriptOf(store: PlayedStore): Promise<ReadonlyMap<string, string>> {
  const replies = new Map<string, Recorded>();
  const writes = new Map<number, string>();
  let newest = 0;
  await playAll(async (title: string, step: Step) => {
    if (replies.has(title)) throw new Error(`two steps are called "${title}"`);
    replies.set(title, { error: 'no reply' });
    const reply = await store.play(step);
    const { revision, token, ...others } = reply;
    if (revision !== undefined && !writes.has(revision)) writes.set(revision, title);
    replies.set(title, token === undefined ? others : { ...others, isNewest: token > newest });
    newest = Math.max(newest, token ?? 0);
    return reply;
  });
  const nameOf = (revision: number) => writes.get(revision) ?? 'no write of the script';
  return new Map(
    [...replies].map(([title, reply]) => [title, JSON.stringify(plain(reply, nameOf))]),
  );
}
