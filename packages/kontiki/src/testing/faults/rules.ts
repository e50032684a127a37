import type { CallFilter, Message, MessageFilter } from './messages.js';

/** Whether a message is delivered (undefined), or dropped with all later messages of its stream. */
export type MessageVerdict = 'lose' | undefined;

/**
 * Inspects a message in transit. The message and later ones on its stream wait for the returned
 * promise. A thrown error fails the RPC, and is rethrown when the cluster is closed.
 */
export type Interceptor = (
  message: Message,
) => MessageVerdict | void | Promise<MessageVerdict | void>;

/** One injected network fault. */
export type Rule =
  | { readonly action: 'cut'; readonly filter: CallFilter }
  | { readonly action: 'lose' | 'hold'; readonly filter: MessageFilter }
  | { readonly action: 'delay'; readonly filter: MessageFilter; readonly delayMs: number }
  | {
      readonly action: 'intercept';
      readonly filter: MessageFilter;
      readonly interceptor: Interceptor;
    };
