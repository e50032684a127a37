/**
 * Writes a large store quickly. A real node writes one container. While the node is stopped, that
 * container's rows are repeated under new ids and names, and its files are hard-linked.
 */

import { existsSync, mkdirSync, readdirSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BUCKET, Machine, settingFlags } from '../drives/machine.js';
import { until } from './aged-node.js';
import { contentOf, inParallel, nameOf, type Shape } from './shape.js';
import { repeatModel } from './stored-rows.js';

const ONE_OPEN_CONTAINER = ['scm.pipelinesPerNode=1', 'scm.containersPerPipeline=1'];

/** Follows the links in the part of a path that exists. */
function realPathOf(path: string): string {
  if (!existsSync(path)) return join(realPathOf(dirname(path)), basename(path));
  if (!statSync(path).isDirectory()) throw new RangeError(`${path} is a file. Name a folder`);
  return realpathSync(path);
}

function checkFolders(folders: readonly string[]): void {
  if (folders.includes('')) throw new RangeError('a folder has an empty name. Give its path');
  const paths = folders.map((folder) => realPathOf(resolve(folder)));
  for (const [n, path] of paths.entries()) {
    if (existsSync(path) && readdirSync(path).some((name) => name !== 'lost+found')) {
      throw new RangeError(`${folders[n]} is not empty. Name a new folder, or an empty one`);
    }
    const outer = folders.find((_, at) => at !== n && `${path}/`.startsWith(`${paths[at]}/`));
    if (outer !== undefined) {
      throw new RangeError(`${folders[n]} and ${outer} overlap. Name a folder for each drive`);
    }
  }
}

/** Each folder becomes a disk. If one is refused, nothing is written to any. */
export async function generateStore(folders: readonly string[], shape: Shape): Promise<void> {
  checkFolders(folders);
  for (const folder of folders) mkdirSync(folder, { recursive: true });
  await using machine = await Machine.on(folders, { hasTestKey: false });
  await generateOn([machine], shape);
}

/** The machines are new. With `flags` they form one store. */
export async function generateOn(machines: Machine[], shape: Shape, flags: string[] = []) {
  const all = [...flags, ...settingFlags(...ONE_OPEN_CONTAINER, 'om.backupIntervalMs=0')];
  await Promise.all(machines.map((machine) => machine.start(all)));
  {
    await using store = await machines[0]!.connect();
    const isClean = async () => (await store.admin.status()).findings.length === 0;
    if (machines.length > 1) await until('the cluster', isClean);
    const put = (n: number) => store.put(BUCKET, nameOf(0, n), contentOf(shape, n));
    await inParallel(shape.sizes.length, 4, put);
  }
  // Each member's rows are repeated by themselves, so the followers must have applied all.
  if (machines.length > 1) await sleep(2000);
  await Promise.all(machines.map((machine) => machine.stop()));
  for (const { disks } of machines) await repeatModel(disks, shape);
}
