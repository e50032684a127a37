import { type Link, shortIdOf, type View } from './link.js';

export const SOUND: Link = { quality: 'sound', silentMs: { control: 0, omRaft: 0 } };
export const SILENT: Link = { quality: 'sound', silentMs: { control: 3000, omRaft: 3000 } };
export const SLOW: Link = { ...SOUND, quality: 'slow' };

export interface ViewsOptions {
  readonly ids?: readonly string[];
  /** The nodes whose views have not arrived. */
  readonly unheard?: readonly string[];
  readonly preferred?: readonly string[];
}

/** The views of nodes with one-letter ids. `links.ab` leads from a to b, and is sound if absent. */
export function viewsOf(
  links: Readonly<Record<string, Link>>,
  { ids = ['a', 'b', 'c'], unheard = [], preferred = [] }: ViewsOptions = {},
): Map<string, View> {
  const viewOf = (from: string): View => ({
    atMs: 0,
    isPreferred: preferred.includes(from),
    links: new Map(
      ids.filter((to) => to !== from).map((to) => [shortIdOf(to), links[from + to] ?? SOUND]),
    ),
  });
  return new Map(ids.filter((id) => !unheard.includes(id)).map((id) => [id, viewOf(id)]));
}
