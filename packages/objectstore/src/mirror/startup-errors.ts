/** What a startup says when it cannot use the drives that it has found. */
import { permissionAdviceFor } from '../drive/errors.js';
import { messageOf, problemOf, StoreError, withNextStep } from '../model/errors.js';
import { STAMP_FILE } from './roster.js';
import type { BestCopy, Found, Refusal } from './startup-decision.js';

const REPAIR_OR_REPLACE =
  'Repair that drive. If the node has never been ready, you can leave it out or replace it';
const SEE_GUIDE = 'See docs/objectstore/waiting-for-drives.md';

export function errorOf(refusal: Refusal): StoreError {
  switch (refusal.kind) {
    case 'several-nodes': {
      const names = refusal.groups.map((paths) => paths.join(' and ')).join('; ');
      const what = `the disks belong to different nodes (${names})`;
      const next =
        'Give each node only its own disks. If all are of one node, which once started before ' +
        'they were mounted, follow docs/objectstore/late-mounts.md';
      return new StoreError('InvalidConfiguration', `${what}. ${next}`);
    }
    case 'clone': {
      const { clone, foreignDisk } = refusal;
      const what = `${clone.path} is a copy of ${clone.originalPath}, and would change the disk`;
      const next = 'Name each disk with --disk: the copies for a trial, or else the real ones';
      return new StoreError('InvalidConfiguration', `${what} ${foreignDisk}. ${next}`);
    }
    case 'unreadable':
      return unusable(refusal.folder);
    case 'unwritable': {
      const { path, problem: cause } = refusal.folder;
      const what = `the metadata in ${path} cannot be written: ${problemOf(cause)}`;
      const next =
        permissionAdviceFor(cause) ??
        'Repair that drive, or copy that folder to another and name it with --dir';
      return withNextStep('Unavailable', what, next, { cause, details: { awaitsDrives: true } });
    }
    case 'drives-missing':
      return drivesMissing(refusal.paths, refusal.best, refusal);
    default:
      return refusal satisfies never;
  }
}

export function unusable(
  { path, problem: cause }: Pick<Found, 'path' | 'problem'>,
  next = permissionAdviceFor(cause) ?? REPAIR_OR_REPLACE,
): StoreError {
  const what = `cannot use the directory ${path}: ${messageOf(cause)}`;
  return new StoreError('InvalidConfiguration', `${what}. ${next}`, { cause });
}

export const describeDamagedRecord = (folder: string): string =>
  `${folder}/${STAMP_FILE} is damaged, so that folder does not count`;

interface Present {
  readonly images?: readonly string[];
  readonly damaged?: readonly string[];
  readonly unusable?: readonly Pick<Found, 'path' | 'problem'>[];
}

/** Makes a startup wait. `present` explains the folders that are there, and do not count. */
export function drivesMissing(
  paths: readonly string[],
  best: BestCopy,
  { images = [], damaged = [], unusable = [] }: Present = {},
): StoreError {
  const absent = paths.filter((path) => !images.includes(path));
  const listed = absent.length > 0 ? absent : paths;
  const which = `those last seen at ${listed.join(', ')}, whatever is mounted there now`;
  const what = `too many drives of this node are missing or cannot be used: ${which}`;
  const denied = unusable.find(({ problem }) => permissionAdviceFor(problem));
  const causes = [
    images.length > 0 &&
      `The metadata in ${images.join(', ')} has gone back to an earlier image, and does not count`,
    ...damaged.map(describeDamagedRecord),
    denied && `${denied.path} cannot be used: ${messageOf(denied.problem)}`,
    permissionAdviceFor(denied?.problem),
  ];
  const command =
    best === 'latest'
      ? "run `kontiki-objectstore declare-lost` with all of this node's --disk and --dir"
      : '`kontiki-objectstore restore` goes on from the latest copy or backup that is left, once ' +
        'you leave out the --disk of each lost drive';
  const why = `They ${best === 'latest' ? 'may ' : ''}have writes that the others lack`;
  const next = `${why}, so mount them. If they are permanently lost, ${command}`;
  const details = { awaitsDrives: true, isMetadataLost: best === 'none' };
  const advice = [next, ...causes.filter(Boolean), SEE_GUIDE].join('. ');
  return withNextStep('Unavailable', what, advice, { details });
}
