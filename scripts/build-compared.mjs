/**
 * Builds a system that the benchmark compares Kontiki with.
 *
 *   node scripts/build-compared.mjs ratis | hashicorp | etcd
 *
 * Exits with 1 if the build fails, and prints the reason if a tool is missing.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from './lib/files.mjs';
import { prepareJavaPeers } from './lib/java-peers.mjs';

/** The first build downloads and compiles all of etcd. */
const GO_TIMEOUT_MS = 1_800_000;

function buildGo(name) {
  const version = spawnSync('go', ['version'], { encoding: 'utf8' });
  if (version.error !== undefined) return 'Go is not installed';
  const { status } = spawnSync('go', ['build', '-o', join('target', name), `./${name}`], {
    cwd: join(REPOSITORY, 'bench', 'go'),
    stdio: ['ignore', 2, 2],
    timeout: GO_TIMEOUT_MS,
  });
  return status === 0 ? undefined : `the build failed with ${version.stdout.trim()}`;
}

function buildRatis() {
  const pom = readFileSync(join(REPOSITORY, 'interop', 'java', 'pom.xml'), 'utf8');
  const [, version] = /<ratis\.version>([^<]+)</.exec(pom);
  return prepareJavaPeers('build-compared', [version]);
}

const BUILDERS = new Map([
  ['ratis', buildRatis],
  ['hashicorp', buildGo],
  ['etcd', buildGo],
]);

const name = process.argv[2];
const build = BUILDERS.get(name) ?? (() => `expected one of ${[...BUILDERS.keys()].join(', ')}`);
const problem = build(name);
if (problem !== undefined) {
  console.log(problem);
  process.exitCode = 1;
}
