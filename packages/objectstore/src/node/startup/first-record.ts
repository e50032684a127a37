import type { Runtime } from 'kontiki';
import { isEmptyDisk } from '../../datanode/index.js';
import { makeFirstCopies } from '../../mirror/first-copies.js';
import { plannedParityOf } from '../config/first-policy.js';
import type { NodeOptions } from '../config/options.js';
import type { Addresses } from '../config/own-address.js';
import { copiesFor } from '../metadata/wish.js';
import type { NodeDirectory } from './node-file.js';
import type { NodeRecord } from './node-record.js';

interface NewNode {
  readonly options: NodeOptions;
  readonly addresses: Addresses;
  readonly directory: NodeDirectory;
  readonly runtime: Runtime;
}

export const foundsAlone = ({ peers, join }: Addresses): boolean =>
  peers.length <= 1 && join.length === 0;

/** Stores who a new node is, on as many drives as its metadata will need (spec: O-87a). */
export async function storeFirstRecord(node: NewNode, record: NodeRecord): Promise<void> {
  const { options, addresses, directory, runtime } = node;
  const { mirror } = directory;
  const parity = foundsAlone(addresses) ? plannedParityOf(options, mirror) : 0;
  const disks = record.roles.includes('datanode') ? (options.disks ?? []) : [];
  const wanted = copiesFor(parity, mirror);
  await makeFirstCopies(mirror, { nodeId: record.id, wanted, disks, runtime, isEmptyDisk });
  if (mirror.copies.stamp !== undefined) await directory.raiseFormat();
  await directory.save(record);
}
