import type { Header } from './hpack-decoder.js';
import type { Value } from './messages.js';

/** Who sent something: the side that opened the connection is the client. */
export type Side = 'client' | 'server';

/** What passed on a stream. */
export type NewEvent =
  | { readonly kind: 'headers'; readonly side: Side; readonly headers: readonly Header[] }
  | {
      readonly kind: 'message';
      readonly side: Side;
      readonly value: Value;
      readonly isCanonical: boolean;
      readonly isCompressed: boolean;
    }
  /** This side has ended the stream. */
  | { readonly kind: 'end'; readonly side: Side }
  | { readonly kind: 'reset'; readonly side: Side; readonly code: number };

/** An event with the phase of the script in which it passed. */
export type ExchangeEvent = NewEvent & { readonly phase: string };

/** What goes over one HTTP/2 stream: a call. */
export interface Exchange {
  /** Number of the connection within the recording. */
  readonly connection: number;
  readonly stream: number;
  /** Id of the server that was called. */
  readonly server: string;
  /** Method, such as `ordered`. */
  readonly method: string;
  /** In the order in which they passed. */
  readonly events: ExchangeEvent[];
}

/** A connection-level frame from one side. */
export interface ConnectionEvent {
  readonly connection: number;
  readonly server: string;
  readonly side: Side;
  readonly kind: 'settings' | 'goaway';
  /** Settings by number; code and text of a GOAWAY. */
  readonly value: Value;
}

export function messagesOf(exchange: Exchange, side: Side): readonly Value[] {
  return exchange.events.flatMap((event) =>
    event.kind === 'message' && event.side === side ? [event.value] : [],
  );
}

/** Header lists of a side: the first one, and trailers when there are any. */
export function headersOf(exchange: Exchange, side: Side): readonly (readonly Header[])[] {
  return exchange.events.flatMap((event) =>
    event.kind === 'headers' && event.side === side ? [event.headers] : [],
  );
}
