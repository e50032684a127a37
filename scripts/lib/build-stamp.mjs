/** Skips a build step whose inputs and outputs are as it left them. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from './files.mjs';

const STAMPS = 'build-stamps';

/** Changes when a file below one of the paths is added, removed or written. */
function fingerprint(paths) {
  const hash = createHash('sha1');
  const visit = (path) => {
    const stats = statSync(path, { throwIfNoEntry: false });
    if (stats?.isDirectory()) for (const name of readdirSync(path)) visit(join(path, name));
    else hash.update(`${path} ${stats?.size} ${stats?.ctimeMs}\n`);
  };
  for (const path of paths) visit(path);
  return hash.digest('hex');
}

/** Runs `build` and returns its result, a number; or returns the last one if nothing changed. */
export async function unlessUnchanged(home, [source, ...outputs], build) {
  const tools = ['scripts', 'package-lock.json'].map((name) => join(REPOSITORY, name));
  // Before the build, so that an edit during it is not mistaken for built.
  const inputs = fingerprint([join(home, source), join(home, 'package.json'), ...tools]);
  const stampNow = () => `${inputs} ${fingerprint(outputs.map((name) => join(home, name)))}`;
  const file = join(home, STAMPS, source);
  const [stamp, result] = existsSync(file) ? readFileSync(file, 'utf8').split('\n') : [];
  if (stamp === stampNow()) return Number(result);
  const built = await build();
  mkdirSync(join(home, STAMPS), { recursive: true });
  writeFileSync(file, `${stampNow()}\n${built}`);
  return built;
}
