import { pipeline } from 'node:stream/promises';
import * as v from 'valibot';
import { ConsoleError } from '../errors.js';
import { type Call, name } from '../server/call.js';
import { ExpiringMap } from '../server/tokens.js';
import type { StoreSession } from './session.js';
import type { ObjectName } from './source.js';

const MAX_TRANSFERS = 8;
const TICKET_MS = 60_000;
const UPLOAD = {
  bucket: name,
  key: name,
  replace: v.optional(v.picklist(['true', 'false'])),
};

/** A `Content-Disposition` that saves the key under its last segment. */
export function attachmentOf(key: string): string {
  const file = key.split('/').findLast((part) => part !== '') ?? 'download';
  const plain = file.replace(/[\p{Cc}\p{Cs}\p{Bidi_Control}\\]/gu, '_');
  const percent = (one: string) => `%${one.charCodeAt(0).toString(16).toUpperCase()}`;
  return `attachment; filename*=UTF-8''${encodeURIComponent(plain).replace(/['()*]/g, percent)}`;
}

/** Uploads and downloads. A browser downloads by navigating, with a ticket for a login. */
export class Transfers {
  readonly #tickets = new ExpiringMap<[StoreSession, ObjectName]>(TICKET_MS, 1000);
  #active = 0;

  async upload(call: Call, session: StoreSession): Promise<void> {
    const { bucket, key, replace } = call.query(UPLOAD);
    const account = await session.account(call.connection);
    const contentType = call.request.headers['content-type'];
    const request = { bucket, key, contentType, body: call.body, replace: replace === 'true' };
    await this.#limited(() => account.upload(request, call.signal));
  }

  /** Fails now for what the download would fail for, while the page can still show it. */
  async prepare(call: Call, session: StoreSession, object: ObjectName): Promise<{ url: string }> {
    const account = await session.account(call.connection);
    await this.#limited(() => account.download(object, call.signal));
    return { url: `/api/store/content?ticket=${this.#tickets.issue([session, object])}` };
  }

  /** Whatever its type, the content is an attachment that no browser renders or runs. */
  async download(call: Call): Promise<void> {
    const { ticket } = call.query({ ticket: name });
    const [session, object] = this.#tickets.get(ticket) ?? [];
    this.#tickets.delete(ticket);
    if (session === undefined || object === undefined) {
      throw new ConsoleError('Forbidden', 'This link is used up. Start the download again.');
    }
    const content = await (await session.account(call.connection)).download(object, call.signal);
    await this.#limited(() => {
      call.response.writeHead(200, {
        'content-type': 'application/octet-stream',
        'content-length': content.size,
        'content-disposition': attachmentOf(object.key),
        'content-security-policy': "default-src 'none'; sandbox",
      });
      return pipeline(content.read(), call.response);
    });
  }

  async #limited<Result>(transfer: () => Promise<Result>): Promise<Result> {
    if (this.#active >= MAX_TRANSFERS) {
      const what = `The console already runs ${MAX_TRANSFERS} transfers`;
      throw new ConsoleError('TooManyRequests', `${what}. Try again later, or use an S3 client.`);
    }
    this.#active++;
    try {
      return await transfer();
    } finally {
      this.#active--;
    }
  }
}
