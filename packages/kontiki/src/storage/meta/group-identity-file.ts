import type { Logger } from '../../common/logger.js';
import type { IdentityState } from '../../protocol/identity.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { replaceFile } from '../atomic-file.js';
import { StorageCorruptedError, UnsupportedFormatError } from '../errors.js';
import { join } from '../paths.js';
import { contentOf } from './raft-meta-conf.js';

/** In `current/`, where Ratis and earlier releases ignore names that they do not know. */
export const IDENTITY_FILE = 'group-identity';
const VERSION = 1;

/** The content of the file. */
export interface StoredIdentity extends IdentityState {
  /** Sorted ids of the voters, of which a majority is known to hold an established identity. */
  readonly voters: readonly RaftPeerId[];
  /** The identity that a recovery replaced, and the term then: a repeated recovery starts there. */
  readonly recovery?: { readonly from: string; readonly term: number };
}

const isId = (value: unknown) => typeof value === 'string' && /^[0-9a-f]{32}$/.test(value);
const isTerm = (value: unknown) => Number.isSafeInteger(value) && Number(value) >= 0;

function isValid(stored: Partial<StoredIdentity>): stored is StoredIdentity {
  const { founders, voters, recovery } = stored;
  return (
    isId(stored.id) &&
    isTerm(stored.ballot) &&
    isTerm(stored.foundedTerm) &&
    typeof founders === 'string' &&
    /^([0-9a-f]{2})*$/.test(founders) &&
    typeof stored.isRooted === 'boolean' &&
    typeof stored.isEstablished === 'boolean' &&
    Array.isArray(voters) &&
    voters.every((voter) => typeof voter === 'string') &&
    (recovery === undefined || (isId(recovery?.from) && isTerm(recovery.term)))
  );
}

/**
 * Undefined when there is no file. Rejects with UnsupportedFormatError for another version, and
 * with StorageCorruptedError for anything else that it cannot understand.
 */
export async function readIdentityFile(
  fs: VirtualFileSystem,
  directory: string,
): Promise<StoredIdentity | undefined> {
  const path = join(directory, IDENTITY_FILE);
  const content = await contentOf(fs, path);
  if (content === undefined) return undefined;
  const corrupted = (cause?: unknown) => {
    const what = 'it holds no identity; delete it, and the member learns the identity again';
    return new StorageCorruptedError(path, undefined, what, cause);
  };
  let fields: Partial<StoredIdentity> & { readonly version?: unknown };
  try {
    fields = { ...JSON.parse(new TextDecoder().decode(content)) };
  } catch (error) {
    throw corrupted(error);
  }
  const { version, ...stored } = fields;
  if (typeof version !== 'number') throw corrupted();
  if (version !== VERSION) throw new UnsupportedFormatError(path, version, VERSION);
  if (!isValid(stored)) throw corrupted();
  return stored;
}

/** Replaces the file atomically; it is durable when this resolves. */
export function writeIdentityFile(
  fs: VirtualFileSystem,
  directory: string,
  identity: StoredIdentity,
  logger: Logger,
): Promise<void> {
  const text = `${JSON.stringify({ version: VERSION, ...identity })}\n`;
  return replaceFile(fs, directory, IDENTITY_FILE, new TextEncoder().encode(text), logger);
}
