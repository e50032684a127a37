import { once, setMaxListeners } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { CliError, onStopSignal, type TlsFiles, tlsOf } from 'kontiki/cli';
import type { ObjectStore } from '../client/object-store.js';
import { DEFAULT_PORT } from '../model/address.js';
import { addTlsOptions } from './arguments.js';

/** The message with which a signal ends a command. */
export const INTERRUPTED = 'interrupted';

/** How long an interrupted command may take to end by itself. */
const CLEAN_UP_MS = 2000;

export interface ClientFlags extends TlsFiles {
  readonly node: string;
  readonly json?: boolean;
}

/** Adds a command that talks to a running cluster. */
export function clientCommand(parent: Command, usage: string, description: string): Command {
  const node = new Option('--node <addresses>', 'any nodes of the cluster, as HOST:PORT,...');
  const command = parent
    .command(usage)
    .description(description)
    .addOption(node.env('KONTIKI_NODE').default(`127.0.0.1:${DEFAULT_PORT}`))
    .option('--json', 'print JSON, one value a line');
  return addTlsOptions(command);
}

/** Rejects a while after the signal has aborted. Not every call of a store takes a signal. */
async function afterGrace(signal: AbortSignal): Promise<never> {
  if (!signal.aborted) await once(signal, 'abort');
  await setTimeout(CLEAN_UP_MS, undefined, { ref: false });
  throw signal.reason;
}

/** Connects, runs `body`, and closes. Ctrl-C aborts the signal. */
export async function withStore(
  flags: ClientFlags,
  body: (store: ObjectStore, signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const { ObjectStore } = await import('../client/object-store.js');
  const controller = new AbortController();
  const { signal } = controller;
  // `status` and others call every node at once.
  setMaxListeners(0, signal);
  const stopListening = onStopSignal(() => controller.abort(new CliError(INTERRUPTED)));
  try {
    await using store = await ObjectStore.connect(flags.node, { tls: tlsOf(flags), signal });
    await Promise.race([body(store, signal), afterGrace(signal)]);
  } finally {
    stopListening();
  }
}
