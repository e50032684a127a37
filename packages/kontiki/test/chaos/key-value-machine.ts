import { readdirSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { BaseStateMachine, type TransactionContext } from '#src/statemachine/index.js';
import type { KeyValueInput, KeyValueOutput } from '#src/testing/linearizability/index.js';
import { keyValueModel } from '#src/testing/linearizability/index.js';
import { Ledger } from './exactly-once/ledger.js';

/** The resources of a server process after garbage collection. */
export interface ProcessState {
  readonly heapBytes: number;
  readonly residentBytes: number;
  /** Sockets, timers and the like that keep the event loop busy, by kind. */
  readonly resources: Readonly<Record<string, number>>;
  readonly fileDescriptors: number;
}

/** A request in a chaos run: an operation, deleting all keys, or a report. */
export type ChaosRequest =
  | KeyValueInput
  | { readonly kind: 'clear' }
  | { readonly kind: 'process' }
  | { readonly kind: 'ledger' };

/** The first byte of JSON requests, and never of records. */
const OPENING_BRACE = 0x7b;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function encodeJson(value: unknown): Uint8Array {
  return encoder.encode(JSON.stringify(value));
}

/** Decodes the reply to an operation; JSON has no undefined. */
export function decodeReply(message: Uint8Array | undefined): KeyValueOutput {
  const answer = JSON.parse(decoder.decode(message)) as { readonly output?: KeyValueOutput };
  return answer.output;
}

function decodeRequest(message: Uint8Array): ChaosRequest {
  return JSON.parse(decoder.decode(message)) as ChaosRequest;
}

let collect: (() => void) | undefined;

function processState(): ProcessState {
  if (collect === undefined) {
    setFlagsFromString('--expose-gc');
    collect = runInNewContext('gc') as () => void;
  }
  collect();
  const resources: Record<string, number> = {};
  for (const kind of process.getActiveResourcesInfo()) resources[kind] = (resources[kind] ?? 0) + 1;
  const { heapUsed, external, rss } = process.memoryUsage();
  return {
    heapBytes: heapUsed + external,
    residentBytes: rss,
    resources,
    fileDescriptors: process.platform === 'linux' ? readdirSync('/proc/self/fd').length : 0,
  };
}

/** A state machine with snapshots that combines the checker's model and the ledger of records. */
export default class KeyValueMachine extends BaseStateMachine {
  #values = new Map<string, string>();
  #ledger = new Ledger();

  override applyTransaction(context: TransactionContext): Uint8Array {
    if (context.logData[0] !== OPENING_BRACE) return this.#ledger.apply(context.logData);
    const request = decodeRequest(context.logData);
    if (request.kind === 'clear') this.#values.clear();
    if (!('key' in request)) return encodeJson({});
    const { state, output } = keyValueModel.apply(this.#values.get(request.key), request);
    if (state === undefined) this.#values.delete(request.key);
    else this.#values.set(request.key, state);
    return encodeJson({ output });
  }

  override query(message: Uint8Array): Uint8Array {
    const request = decodeRequest(message);
    if (request.kind === 'process') return encodeJson(processState());
    if (request.kind === 'ledger') return this.#ledger.encode();
    return encodeJson({ output: 'key' in request ? this.#values.get(request.key) : undefined });
  }

  override takeSnapshot(): Promise<number> {
    return this.saveSnapshot(
      encodeJson([[...this.#values], decoder.decode(this.#ledger.encode())]),
    );
  }

  protected override restore(content: Uint8Array): void {
    const [values, ledger] = JSON.parse(decoder.decode(content)) as [[string, string][], string];
    this.#values = new Map(values);
    this.#ledger = Ledger.decode(encoder.encode(ledger));
  }
}
