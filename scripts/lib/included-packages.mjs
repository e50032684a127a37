/**
 * Our packages are in no registry, so a tarball must not depend on one of them: npm would ask the
 * registry for that name, and install whatever a stranger has published under it. The object store
 * therefore carries copies, in a `node_modules` inside its `dist`, where Node looks first.
 *
 * npm's `bundleDependencies` would not do: it takes the dependencies of a bundled package for
 * bundled too, and some of those are binaries for one platform.
 */
import { cpSync, rmSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { REPOSITORY } from './files.mjs';
import { workspaces } from './workspaces.mjs';

const COPIES = join(REPOSITORY, 'packages/objectstore/dist/node_modules');
const NOT_PACKED = /\.test\.|\.test-support\.|(^|\/)(testdata|scenario|\.tsbuildinfo)$|\.js\.map$/;

/** Puts copies of these built workspaces into the object store. */
export function includePackages(names) {
  for (const { home, manifest } of workspaces()) {
    if (!names.includes(manifest.name)) continue;
    const filter = (path) => !NOT_PACKED.test(relative(home, path).split(sep).join('/'));
    for (const part of ['package.json', 'bin', 'dist']) {
      cpSync(join(home, part), join(COPIES, manifest.name, part), { recursive: true, filter });
    }
  }
}

/** In the checkout, the copies would hide the workspaces. The next build removes them too. */
export function removeIncludedPackages() {
  rmSync(COPIES, { recursive: true, force: true });
}
