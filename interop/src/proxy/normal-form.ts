import type { Exchange } from './exchange.js';
import { messagesOf } from './exchange.js';
import type { Value } from './messages.js';

/** Names in a recording that differ from run to run, and their stable replacements. */
export type Names = ReadonlyMap<string, string>;

/** Fields that hold a call id of the client of the same message. */
const CALL_ID_FIELDS = new Set(['callId', 'repliedCallIds']);

function isObject(value: Value | undefined): value is { readonly [key: string]: Value } {
  return typeof value === 'object' && !Array.isArray(value);
}

/** The value at a path of field names; undefined where there is none. */
export function valueAt(value: Value | undefined, ...path: readonly string[]): Value | undefined {
  let found = value;
  for (const name of path) found = isObject(found) ? found[name] : undefined;
  return found;
}

/** The header of a request or reply. */
export function rpcHeadOf(message: Value): Value | undefined {
  for (const name of ['rpcRequest', 'rpcReply', 'serverRequest', 'serverReply']) {
    const head = valueAt(message, name);
    if (head !== undefined) return head;
  }
  return undefined;
}

/** Normalizes random values, so that they are the same in each run. */
export class NormalForm {
  readonly #names: Names;
  /** First call id of each client, in the order of their first calls. */
  readonly #firstCalls = new Map<string, number>();

  /** The clients are those of these exchanges. */
  constructor(names: Names, exchanges: readonly Exchange[]) {
    this.#names = names;
    for (const exchange of exchanges) {
      for (const message of messagesOf(exchange, 'client')) {
        const head = valueAt(message, 'rpcRequest');
        const client = valueAt(head, 'requestorId');
        const callId = valueAt(head, 'callId') ?? 0;
        if (typeof client !== 'string' || typeof callId !== 'number') continue;
        if (!this.#firstCalls.has(client)) this.#firstCalls.set(client, callId);
      }
    }
  }

  of(message: Value): Value {
    const client = valueAt(rpcHeadOf(message), 'requestorId');
    return this.#value(message, typeof client === 'string' ? client : '');
  }

  text(text: string): string {
    let result = text;
    for (const [from, to] of this.#names) result = result.replaceAll(from, to);
    for (const [i, client] of [...this.#firstCalls.keys()].entries()) {
      result = result
        .replaceAll(client, `client ${i + 1}`)
        .replaceAll(`client-${client.slice(-12).toUpperCase()}`, `client ${i + 1}`);
    }
    return result;
  }

  #value(value: Value, client: string): Value {
    if (typeof value === 'string') return this.text(value);
    if (Array.isArray(value)) return value.map((one) => this.#value(one, client));
    if (!isObject(value)) return value;
    // Nested requests and log entries name their own client.
    const own = value['clientId'];
    const inner = valueAt(value['rpcRequest'], 'requestorId');
    const named = [own, inner].find((one) => typeof one === 'string') ?? client;
    return Object.fromEntries(
      Object.entries(value).map(([key, field]) => {
        const isCallId = CALL_ID_FIELDS.has(key);
        return [
          key,
          isCallId ? this.#callId(field, String(named)) : this.#value(field, String(named)),
        ];
      }),
    );
  }

  #callId(value: Value, client: string): Value {
    const first = this.#firstCalls.get(client);
    if (first === undefined) return value;
    if (Array.isArray(value)) return value.map((one) => this.#callId(one, client));
    return typeof value === 'number' ? `call ${value - first + 1}` : value;
  }
}
