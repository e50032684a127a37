/** Adds a webhook, or changes the one of its name and says what that has kept or removed. */
import { isDeepStrictEqual } from 'node:util';
import { S3_VOLUME } from '../../model/namespace.js';
import type { OmClient } from '../../rpc/api/om-api.js';
import type { Webhook, WebhookStatus } from '../../rpc/api/protection-api.js';
import { requireCurrentOm } from '../keys/protection.js';
import type { Warn } from './replaced-keys.js';

/** A webhook to create, or to update if one has its name. */
export interface DeclaredWebhook extends Omit<Webhook, 'token'> {
  /**
   * The header `Authorization`. A single word is sent after `Bearer`. One that is left out stays,
   * unless the URL names another server. `false` removes it.
   */
  readonly token?: string | false | undefined;
}

/** Resolves to whether anything but the text of the token has changed. */
export async function applyWebhook(
  om: OmClient,
  { token, ...given }: DeclaredWebhook,
  warn: Warn,
): Promise<boolean> {
  const stored = async (): Promise<WebhookStatus | undefined> =>
    (await om.call('listWebhooks', {})).items.find(({ name }) => name === given.name);
  if (given.format !== undefined) await requireCurrentOm(om, 'the format of a webhook', 3);
  const before = await stored();
  const isTokenOmitted = token === undefined && before?.hasToken === true;
  const whyLost = isTokenOmitted ? await whyTokenIsLost(om, before.url, given.url) : undefined;
  const keepsToken = isTokenOmitted && whyLost === undefined;
  const webhook = { ...given, ...(token && { token }) };
  await om.call('putWebhook', { webhook, ...(keepsToken && { keepsToken }) });
  const after = await stored();
  const tell = (text: string): void => warn?.(`the webhook ${given.name} ${text}`);
  if (keepsToken) {
    const removal = '`token: false` in a file or `--no-token`';
    tell(`keeps its token, which was left out. Give the token, or remove it with ${removal}`);
  }
  if (whyLost !== undefined) tell(`has lost its token, since ${whyLost}. Give the token again`);
  if (before && given.maxBacklog === undefined && before.maxBacklog !== after?.maxBacklog) {
    tell(`no longer has its limit of ${before.maxBacklog} events. Give it again if it is meant`);
  }
  if (before?.dropsWhenFull && given.dropsWhenFull === undefined) {
    tell('no longer drops events when its backlog is full. Say so again if it should');
  }
  return !isDeepStrictEqual(settingsOf(before), settingsOf(after));
}

/** A token is a secret of one receiver, so it never follows a webhook to another. */
async function whyTokenIsLost(om: OmClient, from: string, to: string): Promise<string | undefined> {
  if (!URL.canParse(to) || new URL(from).origin !== new URL(to).origin) {
    return 'its URL names another server';
  }
  const { level = 1 } = await om.call('lookup', { volume: S3_VOLUME });
  return level < 3 ? 'it was left out, and the OM is not yet upgraded' : undefined;
}

function settingsOf(webhook: WebhookStatus | undefined): unknown[] {
  const { url, maxBacklog, dropsWhenFull, format, hasToken } = webhook ?? {};
  return [url, maxBacklog, dropsWhenFull === true, format, hasToken];
}
