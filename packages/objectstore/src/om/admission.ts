/** Holds back the commands that the drives of this member could not protect. */
import type { OmCommands } from '../rpc/api/om-api.js';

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

export async function admitCommand(
  method: keyof OmCommands,
  refusals: Refusals,
  run: () => Promise<unknown>,
): Promise<unknown> {
  const [begins, commits] = [BEGINNINGS.includes(method), COMMITS.includes(method)];
  const before = refusals.ofWrites(begins || commits) ?? (begins && refusals.ofNewUploads());
  if (before) throw before;
  const result = await run();
  // This may be the write that has filled a drive. As after a timeout, it may have taken effect.
  const after = commits && refusals.ofWrites(true);
  if (after) throw after;
  return result;
}
