/**
 * `npm install git+...` installs the root of a repository, never one of its workspaces. So the root
 * `package.json` also describes the library, with paths into `packages/kontiki`. Those fields are
 * generated from the library's own.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { linkedPaths } from './links.mjs';
import { manifestOf } from './workspaces.mjs';

const LIBRARY = 'packages/kontiki';
const SAME = ['name', 'version', 'description', 'keywords', 'license', 'engines'];
const DEPENDENCIES = ['dependencies', 'peerDependencies', 'peerDependenciesMeta'];
const PATHS = ['main', 'types', 'bin', 'exports'];

/** A path, or a tree of paths, as seen from the root. */
function fromRoot(value) {
  if (typeof value === 'string') return value.replace(/^(!|\.\/)?/, `$&${LIBRARY}/`);
  return Object.fromEntries(Object.entries(value).map(([key, path]) => [key, fromRoot(path)]));
}

/** The manual: what the tarballs carry so that the links of the README work. */
export function manualOf(root) {
  const linked = linkedPaths('README.md', readFileSync(join(root, 'README.md'), 'utf8'));
  // Every package has a licence and a manifest of its own.
  const isThere = /^(docs(\/|$)|LICENSE$|package\.json$)/;
  const outside = linked.filter((path) => !isThere.test(path) && existsSync(join(root, path)));
  return [...new Set(['docs', 'CHANGELOG.md', 'SECURITY.md', ...outside])].sort();
}

/** The manifests as they should be, by their folders. */
function manifestsOf(root) {
  const library = manifestOf(join(root, LIBRARY));
  const code = library.files.filter((path) => /^!?(bin|dist)\b/.test(path));
  const manual = manualOf(root);
  const mirror = Object.fromEntries([
    ...[...SAME, ...DEPENDENCIES].map((field) => [field, library[field]]),
    ...PATHS.map((field) => [field, fromRoot(library[field])]),
    ['files', [...[...code, 'package.json'].map(fromRoot), ...manual]],
  ]);
  return [
    ['.', { ...manifestOf(root), ...mirror }],
    [LIBRARY, { ...library, files: [...code, ...manual] }],
  ];
}

/** Writes the generated fields, or with `check` only compares. Returns what was out of step. */
export function generateManifests(root, { check }) {
  const problems = [];
  if (!existsSync(join(root, 'README.md'))) return problems;
  for (const [folder, manifest] of manifestsOf(root)) {
    const text = `${JSON.stringify(manifest, null, 2)}\n`;
    if (isDeepStrictEqual(JSON.parse(text), manifestOf(join(root, folder)))) continue;
    const path = join(folder, 'package.json');
    problems.push(`${path}: out of step with the library's manifest or the links of the README`);
    if (!check) writeFileSync(join(root, path), text);
  }
  return problems;
}
