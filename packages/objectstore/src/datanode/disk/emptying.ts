import { StoreError } from '../../model/errors.js';
import type { ContainerSet } from '../storage/container-set.js';

/** Refuses to begin the emptying of a disk that could not end. */
export function setEmptying(
  { disks, shards }: ContainerSet,
  path: string,
  isEmptying: boolean,
): void {
  const disk = disks.at(path);
  const others = disks.all.filter((one) => one !== disk && one.isWritable && !one.isEmptying);
  const refuse = (why: string): StoreError => new StoreError('InvalidArgument', why);
  if (isEmptying && !disk.isEmptying && disk.failure !== undefined) {
    throw refuse(`${path} has failed, so nothing can be moved from it. \`status\` says what to do`);
  }
  if (isEmptying && others.length === 0) {
    const next = 'Restart it with another --disk first, or decommission it';
    throw refuse(`the node would have no working disk besides ${path}. ${next}`);
  }
  const lack = isEmptying ? shards.lackWithout(disk, others) : undefined;
  if (lack !== undefined) {
    const { policy, needed, available } = lack;
    const what = `${policy} needs ${needed} drives besides ${path}, and there are ${available}`;
    const next = 'Restart the node with another --disk first, on a drive of its own';
    throw refuse(`${what}. ${next}`);
  }
  disks.setEmptying(disk, isEmptying);
}
