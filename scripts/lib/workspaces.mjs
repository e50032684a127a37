/** The packages of the repository, as `workspaces` of its `package.json` names them. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from './files.mjs';

/** The `package.json` in a folder. */
export const manifestOf = (home) => JSON.parse(readFileSync(join(home, 'package.json'), 'utf8'));

/** Each workspace: its `folder` below the root, its absolute `home` and its `manifest`. */
export function workspaces(root = REPOSITORY) {
  const expand = (pattern) => {
    if (!pattern.endsWith('/*')) return [pattern];
    const parent = pattern.slice(0, -2);
    return readdirSync(join(root, parent))
      .sort()
      .map((name) => `${parent}/${name}`);
  };
  return manifestOf(root)
    .workspaces.flatMap(expand)
    .filter((folder) => existsSync(join(root, folder, 'package.json')))
    .map((folder) => {
      const home = join(root, folder);
      return { folder, home, manifest: manifestOf(home) };
    });
}

/** The workspaces with these names and those that they depend on, dependencies first. */
export function inDependencyOrder(all, names) {
  const seen = new Set();
  const visit = (workspace) => {
    if (seen.has(workspace)) return [];
    seen.add(workspace);
    const { dependencies, peerDependencies, devDependencies } = workspace.manifest;
    const needs = { ...dependencies, ...peerDependencies, ...devDependencies };
    return [...all.filter(({ manifest }) => manifest.name in needs).flatMap(visit), workspace];
  };
  return all.filter(({ manifest }) => names.includes(manifest.name)).flatMap(visit);
}
