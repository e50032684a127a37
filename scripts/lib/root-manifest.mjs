/**
 * `npm install git+...` installs the root of a repository, never one of its workspaces. So the root
 * `package.json` also describes the library, with paths into `packages/kontiki`. It also has the
 * commands of the other two packages, and the object store as `kontiki/objectstore`. Those fields
 * are generated from the packages' own.
 */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { linkedPaths } from './links.mjs';
import { manifestOf } from './workspaces.mjs';

const LIBRARY = 'packages/kontiki';
const STORE = 'packages/objectstore';
const CONSOLE = 'packages/console';
const SAME = [
  ...['name', 'version', 'description', 'keywords', 'license', 'engines'],
  ...['peerDependencies', 'peerDependenciesMeta'],
];
/** It needs a compiler where it has no binary, which must not keep anyone from the library. */
const COMPILED = 'classic-level';

/** A path of the package in `folder`, or a list or tree of them, as seen from the root. */
function fromRoot(folder, value) {
  if (typeof value === 'string') return value.replace(/^(!|\.\/)?/, `$&${folder}/`);
  if (Array.isArray(value)) return value.map((path) => fromRoot(folder, path));
  return Object.fromEntries(
    Object.entries(value).map(([key, path]) => [key, fromRoot(folder, path)]),
  );
}

/** The manual: what the tarballs carry so that the links of the README work. */
export function manualOf(root) {
  const linked = linkedPaths('README.md', readFileSync(join(root, 'README.md'), 'utf8'));
  // Every package has a licence and a manifest of its own.
  const isThere = /^(docs(\/|$)|LICENSE$|package\.json$)/;
  const outside = linked.filter((path) => !isThere.test(path) && existsSync(join(root, path)));
  return [...new Set(['docs', 'CHANGELOG.md', 'SECURITY.md', ...outside])].sort();
}

const sortedByName = (object) =>
  Object.fromEntries(Object.entries(object).sort(([a], [b]) => a.localeCompare(b, 'en')));

/** The `files` of a package that are code, as opposed to the manual. */
const codeOf = ({ files }) => files.filter((path) => /^!?(bin|commonjs|dist)\b/.test(path));

/** The root's fields that describe the library, and with it the store and the console. */
function mirrorOf(manifests, needed, manual) {
  const { [LIBRARY]: library, [STORE]: store } = manifests;
  const inEach = (pick) =>
    Object.entries(manifests).map(([folder, manifest]) => fromRoot(folder, pick(manifest)));
  const storeEntries = Object.entries(fromRoot(STORE, store.exports))
    .filter(([entry]) => entry !== './package.json')
    .map(([entry, paths]) => [entry.replace('.', './objectstore'), paths]);
  const { [COMPILED]: compiled, ...dependencies } = needed;
  return {
    ...Object.fromEntries(SAME.map((field) => [field, library[field]])),
    dependencies,
    optionalDependencies: { [COMPILED]: compiled },
    main: fromRoot(LIBRARY, library.main),
    types: fromRoot(LIBRARY, library.types),
    bin: Object.assign({}, ...inEach(({ bin }) => bin)),
    exports: { ...fromRoot(LIBRARY, library.exports), ...Object.fromEntries(storeEntries) },
    // For compilers that do not read `exports`, as in many projects that use Jest.
    typesVersions: {
      '*': Object.fromEntries(storeEntries.map(([entry, { types }]) => [entry.slice(2), [types]])),
    },
    files: [...inEach((manifest) => [...codeOf(manifest), 'package.json']).flat(), ...manual],
  };
}

/** The manifests as they should be, by their folders. */
function manifestsOf(root) {
  const manifests = Object.fromEntries(
    [LIBRARY, STORE, CONSOLE].map((folder) => [folder, manifestOf(join(root, folder))]),
  );
  const { [LIBRARY]: library, [STORE]: store, [CONSOLE]: webConsole } = manifests;
  // The store carries copies of the other two, so it needs what they need.
  const needed = sortedByName({
    ...store.dependencies,
    ...webConsole.dependencies,
    ...library.dependencies,
  });
  const manual = manualOf(root);
  return [
    ['.', { ...manifestOf(root), ...mirrorOf(manifests, needed, manual) }],
    [LIBRARY, { ...library, files: [...codeOf(library), ...manual] }],
    [STORE, { ...store, dependencies: needed }],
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
    problems.push(`${path}: out of step with the packages' manifests or the links of the README`);
    if (!check) writeFileSync(join(root, path), text);
  }
  return problems;
}
