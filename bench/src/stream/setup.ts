/** The arguments that Kontiki's server and client of the stream benchmark share. */
import { createGroup, createPeer, type RaftGroup, RaftGroupId, type TlsOptions } from 'kontiki';
import { type CommandLine, textOf } from '../compare/command-line.js';
import { tlsOf } from '../compare/kontiki-setup.js';

export function groupOf(setup: CommandLine): RaftGroup {
  const peers = textOf(setup, 'peers')
    .split(',')
    .map((text) => {
      const [id = '', address = '', ...rest] = text.split('|');
      return createPeer({ id, address, dataStreamAddress: rest.at(-1) ?? '' });
    });
  return createGroup(RaftGroupId.parse(textOf(setup, 'group')), peers);
}

export function slotsOf(setup: CommandLine): { default?: TlsOptions } {
  return setup.arguments.has('tlsCa') ? { default: tlsOf(setup) } : {};
}
