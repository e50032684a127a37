import { NULL_LOGGER } from 'kontiki';
import { fill, temporaryFolder } from '../../drive/late-mount.test-support.js';
import { makeCopy } from '../../mirror/new-copy.js';
import type { Place } from '../../mirror/place.js';
import { machinePlatform } from '../platform.js';
import { NodeDirectory } from '../startup/node-file.js';
import { admissionTo } from './admission.js';

export const OWN = '11111111-1111-4111-8111-111111111111';

export const diskOf = (id: string) => ({
  'disk.json': JSON.stringify({ version: 1, id, clusterId: id, nodeId: id, indexId: id }),
});
export const recordOf = (id: string) => ({
  id,
  address: 'n1:9854',
  roles: [],
  startedRoles: [],
  isSetUp: true,
});

/** A node's metadata in `--dir`, and a disk without a copy. */
export async function mirrored() {
  const root = temporaryFolder();
  const [directory, disk] = [`${root.path}/directory`, `${root.path}/disk`];
  fill(disk, diskOf(OWN));
  const platform = machinePlatform();
  const common = { logger: NULL_LOGGER, signal: new AbortController().signal, timeoutMs: 600_000 };
  const node = await NodeDirectory.open({
    ...common,
    platform,
    directory,
    disks: [disk],
    onFailure() {},
  });
  const { mirror } = node;
  const { copies } = mirror;
  await node.save(recordOf(OWN));
  await copies.begin(OWN);
  await copies.store(2);
  const owner = { nodeIds: () => [OWN], ownsDisk: (id: string) => id === OWN };
  const admission = (place: Place) => admissionTo(place, mirror, owner);
  return {
    ...{ directory, disk, node, mirror, owner, place: mirror.places.ofDisk(disk) },
    copyTo: (place: Place) =>
      makeCopy({ ...common, ...platform, copies, admissionTo: admission }, place),
    [Symbol.asyncDispose]: () => node.close().then(root[Symbol.dispose]),
  };
}
