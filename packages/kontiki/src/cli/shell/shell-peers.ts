import { createPeer, type RaftPeer } from '../../protocol/peer.js';
import { parseTarget } from '../../rpc/grpc/target.js';
import { CliError } from '../cli-error.js';

/** Splits at commas and drops trailing empty parts. */
export function listOf(text: string): string[] {
  const parts = text.split(',');
  while (parts.length > 0 && parts.at(-1) === '') parts.pop();
  return parts;
}

/** The id of a server that is known by its address only: `<host>_<port>`. Throws CliError. */
export function idOfAddress(address: string): string {
  try {
    const { host, port } = parseTarget(address);
    return `${host}_${port}`;
  } catch (error) {
    const text = `Failed to parse the server address parameter "${address}".`;
    throw new CliError(text, undefined, { cause: error });
  }
}

/** The servers of `-peers`, whose ids are not known yet (spec: shell 2.4). Throws CliError. */
export function peersOfAddresses(text: string): RaftPeer[] {
  return listOf(text).map((address) => createPeer({ id: idOfAddress(address), address }));
}
