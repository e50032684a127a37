import { type Exchange, headersOf, messagesOf, type Side } from './exchange.js';
import type { Header } from './hpack-decoder.js';
import type { Value } from './messages.js';
import { type NormalForm, rpcHeadOf, valueAt } from './normal-form.js';

/** A request and its replies, wherever they came in the stream. */
export interface Call {
  /** The phase of the script when the request passed. */
  readonly phase: string;
  readonly method: string;
  readonly server: string;
  readonly request: Value;
  readonly replies: readonly Value[];
}

/** The properties of a stream other than its messages. */
export interface StreamRecord {
  /** The phase of the script when the stream was opened. */
  readonly phase: string;
  readonly method: string;
  readonly server: string;
  readonly requestHeaders: Value;
  readonly responseHeaders: Value;
  readonly trailers: Value;
  /** Call ids in the order of the requests, and in that of the replies. */
  readonly requests: readonly Value[];
  readonly replies: readonly Value[];
  /** How each side ended it. */
  readonly clientEnd: string;
  readonly serverEnd: string;
  /** Messages that were compressed or not in Java's form. */
  readonly oddMessages: readonly string[];
}

/** Replies of other methods come in the order of the requests. */
const MATCHED_BY_CALL_ID = new Set(['ordered', 'unordered', 'appendEntries']);

const CANCELLED = 'reset 8';

export function callIdOf(message: Value): Value {
  return valueAt(rpcHeadOf(message), 'callId') ?? 0;
}

function endOf(exchange: Exchange, side: Side): string {
  const ends = exchange.events.flatMap((event) => {
    if (event.side !== side) return [];
    if (event.kind === 'reset') return [`reset ${event.code}`];
    return event.kind === 'end' ? ['end'] : [];
  });
  return ends.join(', ');
}

/**
 * The Ratis client resets a stream that the server ended first. If the server resets it too, timing
 * decides whether the client still has to.
 */
function clientEndOf(exchange: Exchange): string {
  const end = endOf(exchange, 'client');
  return end === '' && endOf(exchange, 'server') === 'end, reset 0' ? CANCELLED : end;
}

/** By name, with the order in which they came. */
function ofHeaders(headers: readonly Header[] | undefined, form: NormalForm): Value {
  if (headers === undefined) return {};
  return {
    order: headers.map(([name]) => name).join(', '),
    ...Object.fromEntries(
      headers.map(([name, value]) => [name, form.text(decodeURIComponent(value))]),
    ),
  };
}

/** The calls of these exchanges in the order of their requests. */
export function callsOf(exchanges: readonly Exchange[], form: NormalForm): readonly Call[] {
  return exchanges.flatMap((exchange) => {
    const { method, server } = exchange;
    const replies = messagesOf(exchange, 'server');
    const byPosition = !MATCHED_BY_CALL_ID.has(method);
    let position = 0;
    return exchange.events.flatMap((event) => {
      if (event.kind !== 'message' || event.side !== 'client') return [];
      const { phase, value } = event;
      const own = byPosition
        ? replies.slice(position, ++position)
        : replies.filter((reply) => callIdOf(reply) === callIdOf(value));
      const request = form.of(value);
      return [{ phase, method, server, request, replies: own.map((reply) => form.of(reply)) }];
    });
  });
}

export function streamsOf(
  exchanges: readonly Exchange[],
  form: NormalForm,
): readonly StreamRecord[] {
  return exchanges.map((exchange) => {
    const { method, server, events } = exchange;
    const [requestHeaders] = headersOf(exchange, 'client');
    const answered = headersOf(exchange, 'server');
    const hasTrailersOnly = answered.length === 1 && messagesOf(exchange, 'server').length === 0;
    const order = (side: Side) =>
      messagesOf(exchange, side).map((message) => callIdOf(form.of(message)));
    return {
      phase: events[0]?.phase ?? '',
      method,
      server,
      requestHeaders: ofHeaders(requestHeaders, form),
      responseHeaders: ofHeaders(hasTrailersOnly ? undefined : answered[0], form),
      trailers: ofHeaders(hasTrailersOnly ? answered[0] : answered[1], form),
      requests: order('client'),
      replies: order('server'),
      clientEnd: clientEndOf(exchange),
      serverEnd: endOf(exchange, 'server'),
      oddMessages: events.flatMap((event) => {
        if (event.kind !== 'message' || (event.isCanonical && !event.isCompressed)) return [];
        return [`${event.side}: ${JSON.stringify(form.of(event.value))}`];
      }),
    };
  });
}
