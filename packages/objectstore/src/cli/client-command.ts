import { setMaxListeners } from 'node:events';
import { type Command, Option } from 'commander';
import { CliError, onStopSignal, type TlsFiles, tlsOf } from 'kontiki/cli';
import type { ObjectStore } from '../client/object-store.js';
import { DEFAULT_PORT } from '../model/address.js';
import { addTlsOptions } from './arguments.js';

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
  const stopListening = onStopSignal(() => controller.abort(new CliError('interrupted')));
  try {
    await using store = await ObjectStore.connect(flags.node, { tls: tlsOf(flags), signal });
    await body(store, signal);
  } finally {
    stopListening();
  }
}
