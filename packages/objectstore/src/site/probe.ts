/** Tries a target before a store relies on it. */

import type { NodeRef } from '../model/blocks.js';
import { messageOf, StoreError, withNextStep } from '../model/errors.js';
import { S3_VOLUME } from '../model/namespace.js';
import type { SiteHost } from '../om/site/host.js';
import { endOfLinks, findBucket } from '../om/state/buckets.js';
import { findSlot } from '../om/state/entries.js';
import type { SiteAccess } from '../rpc/api/site-api.js';
import { type Connection, watched } from './format/copy.js';
import { randomName } from './format/names.js';
import { UNFINISHED } from './targets/folder-target.js';
import { locationOf } from './targets/location.js';

const CONTENT = Buffer.from(
  'Kontiki has written this file to try the target. It may be deleted.\n',
);
const PROBE_LOCK_MS = 60_000;

export type ProbeMember = (member: NodeRef, access: SiteAccess, file: string) => Promise<void>;

const unusable = (problem: string, next: string): StoreError =>
  withNextStep('InvalidConfiguration', problem, next);

/** Nothing that a copy writes or deletes may be mixed up with other files. */
export async function requireEmpty(connection: Connection): Promise<void> {
  for await (const { name } of watched(connection).list('')) {
    if (name.startsWith('probes/') || name === `format${UNFINISHED}`) continue;
    const problem = `${connection.access.url} holds no copy, and is not empty: it has ${name}`;
    throw unusable(problem, 'Name an empty folder, or a prefix that is not in use');
  }
}

/** What each member of the OM does, since any of them may become the leader. */
export async function readProbe(connection: Connection, file: string): Promise<void> {
  const range = { start: 1, end: 9 };
  const bytes = await watched(connection).get(file, range);
  if (bytes?.equals(CONTENT.subarray(range.start, range.end))) return;
  if (bytes !== undefined && !file.startsWith('probes/')) return;
  const next = 'A folder must be the same share on every member of the OM';
  throw unusable(`${connection.access.url} does not return its file ${file}`, next);
}

export async function probeMembers(
  host: SiteHost,
  probe: (member: NodeRef) => Promise<void>,
): Promise<void> {
  for (const member of host.members()) {
    await probe(member).catch((cause) => {
      const problem = `every OM member must reach the target, and ${member.address} does not`;
      throw new StoreError('InvalidConfiguration', `${problem}: ${messageOf(cause)}`, { cause });
    });
  }
}

function isOwnObject(host: SiteHost, access: SiteAccess, file: string): Promise<boolean> {
  const location = locationOf(access);
  return host.read(async (reader) => {
    if (location.kind !== 'bucket') return false;
    const named = findBucket(reader, S3_VOLUME, location.bucket);
    const end = named && endOfLinks(reader, named);
    if (end?.kind !== 'bucket') return false;
    return (await findSlot(reader, end.real, location.prefix + file))?.row !== undefined;
  });
}

/** Writes, lists, reads and deletes a file. With a lock, the deletion must fail. */
export async function probeTarget(
  host: SiteHost,
  connection: Connection & { readonly access: SiteAccess },
  isLocked: boolean,
  probeMember: ProbeMember,
): Promise<void> {
  const { access, runtime } = connection;
  const target = watched(connection);
  const file = `probes/${host.now().toString(36)}-${randomName(runtime.random)}`;
  await target.put(file, CONTENT, {
    lockUntilMs: isLocked ? host.now() + PROBE_LOCK_MS : undefined,
  });
  const check = async (): Promise<void> => {
    for await (const _ of target.list('probes/')) break;
    await probeMembers(host, (member) => probeMember(member, access, file));
    if (!(await isOwnObject(host, access, file))) return;
    throw unusable(`${access.url} is a bucket of this very store`, 'Name storage at another site');
  };
  const [checked] = await Promise.allSettled([check()]);
  const isDeleted = await target.delete(file);
  if (checked.status === 'rejected') throw checked.reason;
  if (isLocked && (isDeleted || (await target.get(file)) === undefined)) {
    const next = 'Use a bucket that has object lock, at a service that enforces it';
    throw unusable(`${access.url} has accepted a lock, and has deleted the locked file`, next);
  }
  if (!isLocked && !isDeleted) {
    const next =
      'Allow the access key to delete. If the bucket has a default retention, add --lock';
    throw unusable(`${access.url} refuses to delete a file, so no point would ever expire`, next);
  }
}
