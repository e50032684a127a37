/** A browser downloads by navigating, so its URL carries a ticket in the place of the login. */
import type { Selection } from '../api/objects.js';
import { ConsoleError } from '../errors.js';
import { type Call, name } from '../server/call.js';
import { ExpiringMap } from '../server/tokens.js';
import { LOOKUP_TIMEOUT_MS, offered, type StoreSession } from './session.js';
import type { ObjectName, StoreAccount, StoreSource } from './source.js';

/** All that a ticket is good for. */
export type Scope =
  | { readonly kind: 'download' | 'preview' | 'share'; readonly object: ObjectName }
  | { readonly kind: 'archive'; readonly selection: Selection };

const DOWNLOAD_SECONDS = 60;
const PREVIEW_SECONDS = 3600;
/** Proxies commonly refuse a request line of 8 KiB. */
const MAX_TICKET_CHARACTERS = 7000;

export const endedLink = (): ConsoleError =>
  new ConsoleError('Forbidden', 'This link is used up, or has ended. Get a new one.');

export class Tickets {
  readonly #store: StoreSource;
  readonly #downloads = new ExpiringMap<[StoreSession, Scope]>(1000 * DOWNLOAD_SECONDS, 1000);
  readonly #previews = new ExpiringMap<[StoreSession, Scope]>(1000 * PREVIEW_SECONDS, 1000);

  constructor(store: StoreSource) {
    this.#store = store;
  }

  async issue(
    session: StoreSession,
    account: StoreAccount,
    scope: Scope,
  ): Promise<{ url: string }> {
    const [held, seconds] =
      scope.kind === 'preview'
        ? [this.#previews, PREVIEW_SECONDS]
        : [this.#downloads, DOWNLOAD_SECONDS];
    const ticket = session.isPortable
      ? await offered(account.delegate?.(JSON.stringify(scope), { seconds }))
      : held.issue([session, scope]);
    if (ticket.length <= MAX_TICKET_CHARACTERS)
      return { url: `/api/store/content?ticket=${ticket}` };
    throw new ConsoleError(
      'TooLarge',
      'These names do not fit into a link. Select fewer, or their folder.',
    );
  }

  async redeem(call: Call): Promise<[StoreAccount, Scope]> {
    const [account, scope] = await this.#find(call);
    call.input = { ...(scope.kind === 'archive' ? scope.selection : scope.object) };
    return [account, scope];
  }

  async #find(call: Call): Promise<[StoreAccount, Scope]> {
    // Mail programs and chats add parameters of their own to a link.
    const ticket =
      /[?&]ticket=([\w.-]+)/.exec(call.request.url ?? '')?.[1] ??
      call.query({ ticket: name }).ticket;
    const held = this.#downloads.get(ticket) ?? this.#previews.get(ticket);
    this.#downloads.delete(ticket);
    if (held !== undefined) return [await held[0].account(call.connection), held[1]];
    const found = await this.#store.resume?.(ticket, LOOKUP_TIMEOUT_MS, call.connection);
    if (found?.scope === undefined) throw endedLink();
    return [found.account, JSON.parse(found.scope)];
  }
}
