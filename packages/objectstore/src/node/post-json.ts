import type { PostJson } from '../om/index.js';
import type { Outgoing } from './outgoing/outgoing.js';

const TIMEOUT_MS = 10_000;

/**
 * It follows no redirect, so events go only where an administrator has sent them. It ends when the
 * request closes, which the timer enforces whatever the receiver sends. The status decides, also if
 * the body after it is broken or endless.
 */
export async function postJson(
  outgoing: Pick<Outgoing, 'request'>,
  { url, authorization, body }: Parameters<PostJson>[0],
  signal: AbortSignal,
  timeoutMs = TIMEOUT_MS,
): Promise<void> {
  const headers = { 'content-type': 'application/json', ...(authorization && { authorization }) };
  const request = await outgoing.request(url, { method: 'POST', headers, signal });
  const timer = setTimeout(
    () => request.destroy(new Error(`no answer within ${timeoutMs} ms`)),
    timeoutMs,
  );
  let status: number | undefined;
  let failure: Error | undefined;
  const noteFailure = (error: Error): void => {
    failure ??= error;
  };
  request.on('response', (response) => {
    status = response.statusCode;
    response.on('error', noteFailure).resume();
  });
  request.on('upgrade', (response, socket) => {
    status = response.statusCode;
    socket.destroy();
  });
  await new Promise((resolve) => request.on('error', noteFailure).on('close', resolve).end(body));
  clearTimeout(timer);
  if (status === undefined)
    throw failure ?? new Error('it closes the connection without an answer');
  if (status >= 200 && status <= 299) return;
  throw Object.assign(new Error(`it answers with the status ${status}`), { status });
}
