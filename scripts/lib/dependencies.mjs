/** The page that lists all dependencies with their licences, from the lock file. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const LIBRARY = 'packages/kontiki';
const OTHER_PACKAGES = ['packages/objectstore', 'packages/console'];
/** Licences that allow shipping in any program, given a notice. */
const PERMISSIVE = /^\(?(Apache-2\.0|MIT|ISC|0BSD|BSD-[23]-Clause)( AND BSD-3-Clause)?\)?$/;

/** Of `(A OR B)` the user chooses one, so one permissive licence is enough. */
function isPermissive(license = '') {
  const choices = /^\(([\w.-]+) OR ([\w.-]+)\)$/.exec(license)?.slice(1) ?? [license];
  return choices.some((choice) => PERMISSIVE.test(choice));
}

/** The lock file path of the package that `from` resolves this name to. */
function resolveFrom(packages, from, name) {
  for (let folder = from; ; folder = folder.slice(0, folder.lastIndexOf('/node_modules/'))) {
    const path = `${folder}/node_modules/${name}`;
    if (path in packages) return path;
    if (!folder.includes('/node_modules/')) break;
  }
  const path = `node_modules/${name}`;
  return path in packages ? path : undefined;
}

/** Paths of what the `roots` need on every platform, or on any; our own packages not included. */
function shippedPaths(packages, roots, isAny) {
  const found = new Set();
  const waiting = [...roots];
  for (let from = waiting.pop(); from !== undefined; from = waiting.pop()) {
    const { dependencies, optionalDependencies } = packages[from];
    const names = Object.keys({ ...dependencies, ...(isAny ? optionalDependencies : {}) });
    for (const name of names) {
      const path = resolveFrom(packages, from, name);
      if (path === undefined || found.has(path) || packages[path].link === true) continue;
      found.add(path);
      waiting.push(path);
    }
  }
  return found;
}

const nameOf = (path) => path.slice(path.lastIndexOf('node_modules/') + 'node_modules/'.length);
const sorted = (items) => [...new Set(items)].sort();

const lockedPackages = (root) =>
  JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')).packages;

/** The page. Throws when a package would ship with a licence that is not permissive. */
export function dependenciesPage(root) {
  const packages = lockedPackages(root);
  const roots = [LIBRARY, ...OTHER_PACKAGES.filter((path) => path in packages)];
  const shipped = shippedPaths(packages, roots, true);
  const everywhere = shippedPaths(packages, roots, false);
  const ofLibrary = shippedPaths(packages, [LIBRARY], false);
  const tableOf = (paths) => {
    const rows = sorted(paths).map((path) => {
      const { version, license } = packages[path];
      return `| ${nameOf(path)} | ${version} | ${license} |`;
    });
    return `| package | version | licence |\n|---|---|---|\n${rows.join('\n')}`;
  };
  const optional = sorted([...shipped].filter((path) => !everywhere.has(path)));
  for (const path of shipped) {
    const { license } = packages[path];
    if (!isPermissive(license)) throw new Error(`${nameOf(path)} has the licence ${license}`);
  }
  const byLicence = new Map();
  for (const [path, { license = 'none given', link }] of Object.entries(packages)) {
    if (!path.includes('node_modules/') || link === true || shipped.has(path)) continue;
    byLicence.set(license, [...(byLicence.get(license) ?? []), nameOf(path)]);
  }
  const lists = sorted(byLicence.keys()).map(
    (licence) => `**${licence}**: ${sorted(byLicence.get(licence)).join(', ')}`,
  );
  return [
    '# Dependencies and their licences',
    '<!-- Generated from package-lock.json by `npm run generate`. -->',
    '## Runtime dependencies',
    tableOf(ofLibrary),
    "The object store and the console need these as well. The object store's " +
      '[design](objectstore-design.md#why-leveldb) says why it uses LevelDB.',
    tableOf([...everywhere].filter((path) => !ofLibrary.has(path))),
    'Optional packages, all under permissive licences, installed only on matching platforms: ' +
      `${optional.map(nameOf).join(', ')}.`,
    '## Development dependencies',
    'These are not installed with any of the packages. Only `preact` and `uplot` are shipped, as ' +
      "part of the console's web application.",
    `${lists.join('\n\n')}\n`,
  ].join('\n\n');
}
