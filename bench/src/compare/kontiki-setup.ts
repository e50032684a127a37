/** The arguments that Kontiki's server and client programs share. */
import { readFileSync } from 'node:fs';
import { createGroup, createPeer, type RaftGroup, RaftGroupId, type TlsOptions } from 'kontiki';
import { type CommandLine, textOf } from './command-line.js';

export function groupsOf(setup: CommandLine): RaftGroup[] {
  const list = (key: string) => textOf(setup, key).split(',');
  const peers = list('peers').map((text) => {
    const [id = '', address = ''] = text.split('|');
    return createPeer({ id, address });
  });
  return list('groups').map((uuid) => createGroup(RaftGroupId.parse(uuid), peers));
}

export function tlsOf(setup: CommandLine): TlsOptions {
  const pem = (key: string) => readFileSync(textOf(setup, key), 'utf8');
  return {
    trustCertificates: pem('tlsCa'),
    certificateChain: pem('tlsCert'),
    privateKey: pem('tlsKey'),
    mutual: true,
  };
}

export function settingsOf(setup: CommandLine): Record<string, string> {
  return Object.fromEntries([...setup.arguments].filter(([key]) => /^(raft|kontiki)\./.test(key)));
}

/** Prints an event for the benchmark, as a line of JSON. */
export function emit(event: string, fields: object = {}): void {
  process.stdout.write(`${JSON.stringify({ event, ...fields })}\n`);
}
