/** Compares a reply with one that the model predicts. */
import type { HttpResponse } from '../world/gateway.js';
import type { Reply } from './calls.js';
import { TOKEN } from './listings.js';

/** The model predicts these only for an object, where they are not a matter of HTTP alone. */
const OF_BODY = ['content-length', 'content-type'];
const UNPREDICTABLE = ['date', 'x-amz-request-id', 'connection'];
/** The parts of a document that are free text, opaque, or the same in every one. */
const IGNORED = /^<\?xml.*\n| (xmlns(:xsi)?|xsi:type)="[^"]*"|<(Message|RequestId)>.*?<\/\3>/g;

/** `isObject`: on success, the body has the bytes of an object. */
export function replyOfResponse({ status, headers, body }: HttpResponse, isObject: boolean): Reply {
  const kept = Object.fromEntries([...headers].filter(([name]) => !UNPREDICTABLE.includes(name)));
  if (isObject && status < 300) return { status: `${status}`, headers: kept, body };
  const text = `${body}`;
  const [, code] = /^(?:<\?xml.*\n)? *(?:<ErrorResponse.*?|<Error>)<Code>(\w+)/.exec(text) ?? [];
  if (code !== undefined) return { status: `${status} ${code}`, headers: kept };
  const plain = text
    .replace(IGNORED, '')
    .replaceAll('&quot;', '"')
    .replace(/(?<=ContinuationToken>)[^<]+/g, TOKEN);
  return { status: `${status}`, headers: kept, body: plain };
}

function otherHeaders({ headers: wanted = {} }: Reply, { headers: got = {} }: Reply): string[] {
  return Object.keys({ ...wanted, ...got }).filter(
    (name) => `${wanted[name]}` !== `${got[name]}` && (name in wanted || !OF_BODY.includes(name)),
  );
}

function hasSameBody({ body: wanted = '', optionalLines }: Reply, { body = '' }: Reply): boolean {
  if (typeof wanted !== 'string' || typeof body !== 'string') {
    return Buffer.compare(Buffer.from(wanted), Buffer.from(body)) === 0;
  }
  if (optionalLines === undefined) return wanted === body;
  const needed = body.split('\n').filter((line) => !optionalLines.includes(line));
  return wanted === needed.join('\n');
}

export function isSameReply(expected: Reply, actual: Reply): boolean {
  return (
    expected.status === actual.status &&
    otherHeaders(expected, actual).length === 0 &&
    hasSameBody(expected, actual)
  );
}

function describeBodies(wanted: string | Buffer, got: string | Buffer): string {
  let at = 0;
  while (at < wanted.length && wanted[at] === got[at]) at++;
  if (typeof wanted !== 'string' || typeof got !== 'string') {
    return `${got.length} bytes for ${wanted.length}, which differ at ${at}`;
  }
  const shown = (text: string): string => text.slice(Math.max(0, at - 80), at + 120);
  return `"${shown(got)}" for "${shown(wanted)}"`.replaceAll('\n', ' ');
}

/** Says how a reply differs from the nearest of those that the model allows. */
export function describeMismatch(expected: readonly Reply[], actual: Reply): string {
  const distanceOf = (one: Reply): number =>
    otherHeaders(one, actual).length + (hasSameBody(one, actual) ? 0 : 1);
  const [nearest] = expected
    .filter(({ status }) => status === actual.status)
    .sort((a, b) => distanceOf(a) - distanceOf(b));
  if (nearest === undefined) {
    const statuses = [...new Set(expected.map(({ status }) => status))].join(' or ');
    return `gets ${actual.status}, and the model says ${statuses || 'that it needs a log entry'}`;
  }
  const differences = otherHeaders(nearest, actual).map(
    (name) => `${name}: ${actual.headers?.[name]} for ${nearest.headers?.[name]}`,
  );
  if (!hasSameBody(nearest, actual)) {
    differences.push(describeBodies(nearest.body ?? '', actual.body ?? ''));
  }
  return `gets ${actual.status} with ${differences.join(', and ')}`;
}
