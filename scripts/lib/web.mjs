/** Bundles the web application of a package, from `web` into `dist/web`. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { REPOSITORY } from './files.mjs';

const COPIED = ['index.html', 'icon.svg'];
const BUNDLED_PACKAGES = ['preact', 'uplot'];
const OUTPUTS = [...COPIED, 'app.js', 'app.css', 'licenses.txt'];

/** Writes with `update`, and returns the paths below `dist`. */
export async function bundleWeb(home, update) {
  if (!existsSync(join(home, 'web'))) return [];
  const out = (name) => join(home, 'dist/web', name);
  const { outputFiles } = await build({
    absWorkingDir: home,
    entryPoints: { app: 'web/main.tsx' },
    outdir: 'dist/web',
    bundle: true,
    minify: true,
    format: 'esm',
    target: ['chrome111', 'firefox115', 'safari16.4'],
    write: false,
    logLevel: 'warning',
  });
  for (const { path, contents } of outputFiles) update(path, contents);
  for (const name of COPIED) update(out(name), readFileSync(join(home, 'web', name)));
  // The root has another version of a package, or none, if the workspace has its own.
  const licenceOf = (name) => {
    const paths = [home, REPOSITORY].map((one) => join(one, 'node_modules', name, 'LICENSE'));
    return readFileSync(paths.find(existsSync) ?? paths[0]);
  };
  const licences = BUNDLED_PACKAGES.map((name) => `${name}\n\n${licenceOf(name)}`);
  update(out('licenses.txt'), licences.join('\n\n'));
  return OUTPUTS.map((name) => `web/${name}`);
}
