/** What a node tells `status` about the copies of its metadata. */

import { isOutOfSpace } from '../../drive/errors.js';
import { describeLackOfHost } from '../../mirror/copy-engine.js';
import { describeDivergence, type FormerCopy } from '../../mirror/former-copies.js';
import type { Mirror } from '../../mirror/mirror.js';
import type { Place } from '../../mirror/place.js';
import { domainsOf } from '../../mirror/placement.js';
import type { Upkeep } from '../../mirror/upkeep.js';
import { problemOf } from '../../model/errors.js';
import { finding, type NodeFinding } from '../../model/findings.js';
import { joinOverlapping } from '../../rpc/api/drives.js';
import type { MetadataReport } from '../../rpc/api/node-api.js';

export function reportOf({ copies }: Mirror): MetadataReport {
  const { members } = copies;
  const devices = new Set(joinOverlapping(members.map(({ device }) => device))).size;
  return { paths: members.map(({ path }) => path), devices };
}

/** Only the operator may give up an outdated copy before it has a successor (spec: O-85b). */
function repairOf(failed: Place | undefined): string {
  const next =
    'Repair the drive that has failed or is full, or add a disk. A copy is then made by itself';
  if (failed?.outdatedCopy === undefined || !isOutOfSpace(failed.problem)) return next;
  return (
    `${next}. If you cannot free other space, run \`backup FILE\` with a file on another device, ` +
    `and then delete the outdated copy in ${failed.outdatedCopy}`
  );
}

export function mirrorFindings(
  { copies, places }: Mirror,
  {
    target,
    disputed,
    missingVoter,
    shortfall,
  }: Pick<Upkeep, 'shortfall' | 'missingVoter' | 'target' | 'disputed'>,
  node: string,
): NodeFinding[] {
  const { members, wanted } = copies;
  const known = places.all.filter((place) => place.stamp ?? place.problem ?? place === target);
  const domains = domainsOf(known);
  const possible = Math.min(wanted, new Set(domains).size);
  // Copies on one device are lost together.
  const available = new Set(members.map((place) => domains[known.indexOf(place)])).size;
  const failed = places.all.find((place) => place.problem && !members.includes(place));
  const cause = (place: Place): string =>
    `${place.path} on ${node} cannot be used: ${problemOf(place.problem)}`;
  const findings: NodeFinding[] = [];
  if (available < possible) {
    const count = `has ${available} of the ${possible} copies of its metadata`;
    const what = failed ? `${cause(failed)}. The node ${count}` : `${node} ${count}`;
    const next =
      target && shortfall !== 'full' ? `Wait while ${target.path} gets a copy` : repairOf(failed);
    const fields = { node, available, needed: possible, ...(failed && { path: failed.path }) };
    const lacking = finding('MetadataCopiesLacking', fields, what, next);
    findings.push(lacking);
  } else if (missingVoter !== undefined) {
    const { path, problem } = missingVoter;
    const why = problem === undefined ? '' : ` (${problemOf(problem)})`;
    const what = `${node} does not use ${path} yet${why}, so the loss of a drive may stop it`;
    const next = isOutOfSpace(problem)
      ? 'Free space on that drive'
      : 'Wait a few minutes before you take out another drive, and then check this one';
    findings.push(finding('DriveOutsideQuorum', { node, path }, what, next));
  }
  const { directory } = places;
  if (directory?.problem !== undefined && !members.includes(directory) && target !== directory) {
    const what = `${cause(directory)}. The node runs from its copy in ${members[0]?.path}`;
    const next =
      'Mount, repair or replace that drive, and the directory is filled again by itself. ' +
      'To do without that drive, start with another --dir or with none';
    findings.push(finding('DirectoryUnused', { node, path: directory.path }, what, next));
  }
  for (const { path, engine } of members) {
    if (engine.problem === undefined) continue;
    const { what, next } = describeLackOfHost(`${path} on ${node}`, engine.problem);
    findings.push(finding('MetadataWithoutHost', { node, path }, what, next));
  }
  for (const name of disputed) {
    const paths = members.map(({ path }) => path + name).join(', ');
    const what = `the copies of a database on ${node} have different rows: ${paths}`;
    const next = 'Stop the clients, and follow docs/objectstore/differing-copies.md';
    findings.push({ ...finding('MetadataCopiesDiffer', { node }, what, next), blocksRepair: true });
  }
  return findings;
}

/** A repair would free the blocks of the keys that only such a copy names. */
export function setAsideFinding(node: string, { path, isDiverged }: FormerCopy): NodeFinding {
  if (isDiverged) {
    const { what, next } = describeDivergence(node, path);
    return { ...finding('MetadataDiverged', { node, path }, what, next), blocksRepair: true };
  }
  const what = `${node} keeps metadata that may have changes which its own lacks: ${path}`;
  const next =
    'Its drive was away at a startup, comes from a backup, or had lost its mirror.json. If a ' +
    'bucket or a key is missing, follow docs/objectstore/split-brain.md. Otherwise ' +
    'move that folder out of the store';
  return { ...finding('MetadataSetAside', { node, path }, what, next), blocksRepair: true };
}
