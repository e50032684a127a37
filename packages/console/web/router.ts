import type { Permissions } from '../src/api/common.js';
import type { UserRight } from '../src/api/users.js';
import { Shared } from './state.js';

export type Query = Readonly<Record<string, string | number | boolean | null | undefined>>;

export interface Route {
  readonly page: string;
  readonly params: URLSearchParams;
}

export type May = (right: UserRight) => boolean;

export interface PageProps {
  readonly params: URLSearchParams;
  readonly permissions: Permissions;
  readonly user: string;
  readonly may: May;
}

/** Names travel in the query, where no `..` or `/` is special. */
export function withQuery(path: string, query: Query = {}): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    value === undefined || value === null || value === '' ? [] : [[name, String(value)]],
  );
  return pairs.length === 0 ? path : `${path}?${new URLSearchParams(pairs)}`;
}

export const link = (page: string, query?: Query): string => withQuery(`#/${page}`, query);

function current(): Route {
  const [, page = '', search = ''] = /^#\/(\w*)\??(.*)$/.exec(location.hash) ?? [];
  return { page, params: new URLSearchParams(search) };
}

export const route = new Shared(current());
addEventListener('hashchange', () => route.set(current()));

/** The console's address as the browser has it, with the path of any proxy. */
export const pageUrl = (): string => new URL('.', location.href).href;
