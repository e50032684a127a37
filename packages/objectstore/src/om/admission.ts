/** Holds back the commands that the drives of this member could not protect. */
import type { OmCommands, WrittenData } from '../rpc/api/om-api.js';
import type { ControlRequest } from '../rpc/control/control-protocol.js';

const BEGINNINGS: readonly (keyof OmCommands)[] = [
  'openKey',
  'leaseBlocks',
  'createMultipartUpload',
];
/** After these, a client may delete its own copy of the bytes. */
const COMMITS: readonly (keyof OmCommands)[] = [
  'commitKey',
  'commitKeys',
  'commitPart',
  'completeMultipartUpload',
  'copyKey',
  'syncFile',
  'importVersion',
  'replaceImportedBytes',
  'restoreImportedVersion',
];

export interface Refusals {
  ofWrites(isUpload: boolean): Error | undefined;
  ofNewUploads(): Error | undefined;
}

/** The arguments of a commit, which may not be parsed yet. */
type Commit = { readonly data?: Partial<WrittenData> | null } | null | undefined;

const hasBegun = (commit: Commit): boolean =>
  (commit?.data?.openId ?? commit?.data?.leaseId) !== undefined;

/**
 * Whether a command adds to the namespace although no command of `BEGINNINGS` has admitted it, as
 * the upload of an empty object does. A group with any key that has begun is taken whole. The
 * leases that were given out limit the number of such groups.
 */
function addsAtOnce({ method, args }: Pick<ControlRequest, 'method' | 'args'>): boolean {
  if (method === 'commitKey' || method === 'commitPart') return !hasBegun(args as Commit);
  if (method !== 'commitKeys') return method === 'copyKey' || method === 'createDirectory';
  const keys = (args as { readonly keys?: unknown } | undefined)?.keys;
  return Array.isArray(keys) && !keys.some(hasBegun);
}

export async function admitCommand(
  request: Pick<ControlRequest, 'method' | 'args'>,
  refusals: Refusals,
  run: () => Promise<unknown>,
): Promise<unknown> {
  const method = request.method as keyof OmCommands;
  const [begins, commits] = [BEGINNINGS.includes(method), COMMITS.includes(method)];
  const isNew = begins || addsAtOnce(request);
  const before = refusals.ofWrites(begins || commits) ?? (isNew && refusals.ofNewUploads());
  if (before) throw before;
  const result = await run();
  // This may be the write that has filled a drive. As after a timeout, it may have taken effect.
  const after = commits && refusals.ofWrites(true);
  if (after) throw after;
  return result;
}
