import type { CallFilter, Message, MessageFilter } from './messages.js';

/** What becomes of a message: it goes on, or it is lost with all that follows it on its stream. */
export type MessageVerdict = 'lose' | undefined;

/**
 * Sees a message on its way; the message, and what follows it on its stream, waits for the promise.
 * What it throws fails the RPC, and the close of the cluster.
 */
export type Interceptor = (
  message: Message,
) => MessageVerdict | void | Promise<MessageVerdict | void>;

/** One disturbance of messages. */
export type Rule =
  | { readonly action: 'cut'; readonly filter: CallFilter }
  | { readonly action: 'lose' | 'hold'; readonly filter: MessageFilter }
  | { readonly action: 'delay'; readonly filter: MessageFilter; readonly delayMs: number }
  | {
      readonly action: 'intercept';
      readonly filter: MessageFilter;
      readonly interceptor: Interceptor;
    };
