import { pipeline } from 'node:stream/promises';
import * as v from 'valibot';
import type { Preview } from '../api/objects.js';
import { type Call, name, prefix } from '../server/call.js';
import { attachmentOf, previewKindOf, sendAttachment, sendPreview } from './content.js';
import { object } from './object-routes.js';
import { offered, type StoreSession } from './session.js';
import type { StoreSource } from './source.js';
import { endedLink, type Scope, Tickets } from './tickets.js';

const MAX_SHARE_SECONDS = 7 * 86_400;
/** For the directories of all archives together. */
const ARCHIVE_MEMORY_BYTES = 1024 ** 3;

const UPLOAD = { bucket: name, key: name, replace: v.optional(v.picklist(['true', 'false'])) };
const OBJECT = v.strictObject(object);
const SELECTION = v.strictObject({
  bucket: name,
  prefix,
  names: v.pipe(v.array(name), v.minLength(1), v.maxLength(1000)),
});
const SHARE = v.strictObject({
  ...object,
  seconds: v.pipe(v.number(), v.integer(), v.minValue(1), v.maxValue(MAX_SHARE_SECONDS)),
  page: v.optional(name),
});

/** Behind a proxy or a published port, the node cannot know where browsers reach its gateway. */
export function isDirect({ request, connection }: Call, baseUrl: string): boolean {
  const { port, protocol } = new URL(baseUrl);
  const isOwnPort = Number(port || (protocol === 'https:' ? 443 : 80)) === request.socket.localPort;
  return isOwnPort && (connection.forwardedFor ?? connection.forwardedProto) === undefined;
}

/**
 * Uploads and downloads, whose turns the store decides. A preparation fails for what a download
 * would, so a page can say it.
 */
export class Transfers {
  readonly #store: StoreSource;
  readonly #tickets: Tickets;
  readonly #archiveMemory = { freeBytes: ARCHIVE_MEMORY_BYTES };

  constructor(store: StoreSource) {
    this.#store = store;
    this.#tickets = new Tickets(store);
  }

  async upload(call: Call, session: StoreSession): Promise<void> {
    const { bucket, key, replace } = call.query(UPLOAD);
    const account = await session.account(call.connection);
    const contentType = call.request.headers['content-type'];
    const request = { bucket, key, contentType, body: call.body, replace: replace === 'true' };
    await account.upload(request, call.signal);
  }

  async prepareDownload(call: Call, session: StoreSession): Promise<{ url: string }> {
    const object = await call.json(OBJECT);
    const account = await session.account(call.connection);
    await account.download(object, call.signal);
    return await this.#tickets.issue(session, account, { kind: 'download', object });
  }

  async prepareArchive(call: Call, session: StoreSession): Promise<{ url: string }> {
    const selection = await call.json(SELECTION);
    const account = await session.account(call.connection);
    await offered(account.openArchive?.(selection, call.signal));
    return await this.#tickets.issue(session, account, { kind: 'archive', selection });
  }

  async preparePreview(call: Call, session: StoreSession): Promise<Preview> {
    const object = await call.json(OBJECT);
    const account = await session.account(call.connection);
    const kind = previewKindOf(object.key, await account.download(object, call.signal));
    return {
      kind,
      ...(kind && (await this.#tickets.issue(session, account, { kind: 'preview', object }))),
    };
  }

  async share(call: Call, session: StoreSession): Promise<{ url: string; expiresMs: number }> {
    const { seconds, page, ...object } = await call.json(SHARE);
    const account = await session.account(call.connection);
    const baseUrl = call.baseUrl(page);
    const expiresMs = Date.now() + 1000 * seconds;
    if (this.#store.hasPublicGateway || isDirect(call, baseUrl) || !account.delegate) {
      return {
        url: await account.share({ ...object, seconds, hostname: call.hostname }),
        expiresMs,
      };
    }
    await account.download(object, call.signal);
    const scope: Scope = { kind: 'share', object };
    const ticket = await account.delegate(JSON.stringify(scope), { seconds, isForOthers: true });
    return { url: `${baseUrl}api/store/shared?ticket=${ticket}`, expiresMs };
  }

  async send(call: Call): Promise<void> {
    const [account, scope] = await this.#tickets.redeem(call);
    if (scope.kind === 'share') throw endedLink();
    if (scope.kind !== 'archive') {
      const content = await account.download(scope.object, call.signal);
      const send = scope.kind === 'preview' ? sendPreview : sendAttachment;
      return await send(call, scope.object.key, content);
    }
    const { bucket, prefix, names } = scope.selection;
    const { zipOf } = await import('./archive.js');
    const entries = await offered(account.openArchive?.(scope.selection, call.signal));
    const path = `${bucket}/${prefix}${names.length === 1 ? names[0] : ''}`;
    call.response.writeHead(200, attachmentOf(`${path.replace(/\/$/, '')}.zip`));
    await pipeline(zipOf(entries, prefix, this.#archiveMemory), call.response);
  }

  async sendShared(call: Call): Promise<void> {
    const [account, scope] = await this.#tickets.redeem(call);
    if (scope.kind !== 'share') throw endedLink();
    const content = await account.download(scope.object, call.signal);
    await sendAttachment(call, scope.object.key, content);
  }
}
