import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { REPOSITORY } from './files.mjs';

const BUILD_TIMEOUT_MS = 600_000;
const JAVA_PROJECT = join(REPOSITORY, 'interop', 'java');
const OLDEST_JAVA = 25;
/** The program that exercises the classes that the tests use. */
const REHEARSAL = 'kontiki.interop.Rehearsal';
/** The release of which only the examples are run, too few times for an archive. */
const EXAMPLES = '3.1.3';
/** Releases of Ratis, and the Maven profile that builds the peer for each. */
const PEERS = new Map([
  ['3.3.0', []],
  ['3.2.1', ['--activate-profiles=older']],
  [EXAMPLES, ['--activate-profiles=with-examples']],
]);

export const RATIS_VERSIONS = [...PEERS.keys()];

/** Why these releases cannot run, or undefined. */
function whatIsMissing(versions) {
  const java = spawnSync('java', ['-version'], { encoding: 'utf8' });
  if (java.error !== undefined || java.status !== 0) {
    return 'no JDK was found';
  }
  const version = Number(/version "(\d+)/.exec(java.stderr)?.[1]);
  if (!(version >= OLDEST_JAVA)) {
    return `Java ${OLDEST_JAVA} or newer is needed, found ${java.stderr.split('\n')[0]}`;
  }
  const maven = spawnSync('mvn', ['--version'], { encoding: 'utf8' });
  const allBuilt = versions.every(isBuilt);
  return allBuilt || maven.status === 0 ? undefined : 'no Maven was found';
}

/** The modification time of the newest file below a folder. */
function youngest(folder) {
  return Math.max(
    ...readdirSync(folder, { recursive: true }).map((name) => statSync(join(folder, name)).mtimeMs),
  );
}

function isBuilt(version) {
  const target = join(JAVA_PROJECT, 'target', version);
  const classpath = join(target, 'classpath.txt');
  const classes = join(target, 'classes');
  if (!existsSync(classpath) || !existsSync(classes)) {
    return false;
  }
  const source = Math.max(
    youngest(join(JAVA_PROJECT, 'src')),
    statSync(join(JAVA_PROJECT, 'pom.xml')).mtimeMs,
  );
  return statSync(classpath).mtimeMs >= source;
}

function buildPeer(program, version, profiles) {
  const { status } = spawnSync(
    'mvn',
    ['--quiet', '--batch-mode', ...profiles, 'clean', 'process-classes'],
    // Maven writes colour codes even when quiet, and standard output belongs to the caller.
    { cwd: JAVA_PROJECT, stdio: ['ignore', 2, 2], timeout: BUILD_TIMEOUT_MS },
  );
  if (status !== 0) {
    console.error(`${program}: Maven could not build the Java peer for Ratis ${version}`);
    process.exit(1);
  }
  if (version !== EXAMPLES) {
    archiveClasses(program, join(JAVA_PROJECT, 'target', version));
  }
}

/**
 * Creates a JVM class data archive of the peer, which cuts the start-up work of a process by a
 * third. Only classes in jars can be archived.
 */
function archiveClasses(program, target) {
  const jar = join(target, 'peer.jar');
  const dependencies = readFileSync(join(target, 'classpath.txt'), 'utf8').trim();
  const run = (command, args) =>
    spawnSync(command, args, { encoding: 'utf8', timeout: BUILD_TIMEOUT_MS });
  const steps = [
    () => run('jar', ['--create', '--file', jar, '-C', join(target, 'classes'), '.']),
    () =>
      run('java', [
        '-XX:+UseSerialGC',
        `-XX:ArchiveClassesAtExit=${join(target, 'peer.jsa')}`,
        '-cp',
        [jar, dependencies].join(delimiter),
        REHEARSAL,
      ]),
  ];
  for (const step of steps) {
    const { status, stdout, stderr } = step();
    if (status !== 0) {
      console.error(`${program}: no archive of the Java peer's classes: ${stdout}${stderr}`);
      process.exit(1);
    }
  }
}

/**
 * Builds the Java peers that have changed, once per release. Returns the missing prerequisite, if
 * any; exits if Maven fails.
 */
export function prepareJavaPeers(program, versions = RATIS_VERSIONS) {
  const missing = whatIsMissing(versions);
  if (missing !== undefined) {
    return missing;
  }
  for (const [version, profiles] of PEERS) {
    if (versions.includes(version) && !isBuilt(version)) {
      buildPeer(program, version, profiles);
    }
  }
  return undefined;
}
