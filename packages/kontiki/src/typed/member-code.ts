/** Keeps a leader from logging what the code of a member cannot apply. */
import { printable } from '../common/printable.js';
import type { CodeInfo, StateMachineServer } from '../statemachine/types.js';
import { StateVersionError } from './errors.js';
import { MIGRATE } from './messages.js';
import type { Program } from './program.js';

/** The feature of `MIGRATE` stands for the version as a whole. */
const featureOf = (version: number, command: string): string => `${version}:${command}`;

export function codeInfoOf(newest: Program): CodeInfo {
  const features = new Set<string>();
  for (let one: Program | undefined = newest; one !== undefined; one = one.previous) {
    features.add(featureOf(one.version, MIGRATE));
    if (one.migrationHash !== undefined) features.add(`${one.version}=${one.migrationHash}`);
    for (const [name, { kind }] of one.handlers)
      if (kind === 'command') features.add(featureOf(one.version, name));
  }
  return { label: `version ${newest.version}`, features };
}

/** A command of `version`, for a state of `stateVersion`; that is 0 before the first command. */
export interface Wanted {
  readonly name: string;
  readonly version: number;
  readonly stateVersion: number;
}

/** Why a member holds a command back; undefined if it does not. */
export function obstacleOf(
  code: CodeInfo | undefined,
  { name, version, stateVersion }: Wanted,
): string | undefined {
  const isMigration = stateVersion > 0 && version > stateVersion;
  // A group must work before all have started, and beside older releases. A migration can wait.
  if (code === undefined) {
    return isMigration
      ? 'has not reported its version (it never ran, or runs Kontiki 0.3.0 or older)'
      : undefined;
  }
  const { label, features } = code;
  if (!features.has(featureOf(version, MIGRATE))) {
    // It cannot follow the log as it is. To wait for it would stop the whole group.
    return version === stateVersion ? undefined : `runs ${label}`;
  }
  if (isMigration && !features.has(featureOf(stateVersion, MIGRATE)))
    return `runs ${label} without "previous"`;
  return features.has(featureOf(version, name)) ? undefined : `runs ${label} without this command`;
}

/** The leader's trial proves nothing for another `migrate`, such as one before its correction. */
function otherMigrationOf(
  code: CodeInfo | undefined,
  own: CodeInfo,
  wanted: Wanted,
): string | undefined {
  const hashOf = (info: CodeInfo | undefined, version: number): string | undefined =>
    [...(info?.features ?? [])].find((feature) => feature.startsWith(`${version}=`));
  for (let one = wanted.version; wanted.stateVersion > 0 && one > wanted.stateVersion; one--) {
    const [theirs, ours] = [hashOf(code, one), hashOf(own, one)];
    if (theirs !== undefined && ours !== undefined && theirs !== ours)
      return `has another "migrate" for version ${one} than the leader`;
  }
  return undefined;
}

function membersBehind(server: StateMachineServer, own: CodeInfo, wanted: Wanted): string[] {
  const members = [[server.id, own] as const, ...(server.codeOfPeers?.() ?? [])];
  return members.flatMap(([id, code]) => {
    const obstacle = obstacleOf(code, wanted) ?? otherMigrationOf(code, own, wanted);
    return obstacle === undefined ? [] : `${id} ${obstacle}`;
  });
}

/** The highest version up to `version` that the state has, or that all members can migrate to. */
export function commonProgram(
  server: StateMachineServer,
  newest: Program,
  own: CodeInfo,
  { version, stateVersion }: Omit<Wanted, 'name'>,
): Program | undefined {
  for (let one: Program | undefined = newest; one !== undefined; one = one.previous) {
    if (one.version === stateVersion) return one;
    const wanted = { name: MIGRATE, version: one.version, stateVersion };
    if (one.version <= version && membersBehind(server, own, wanted).length === 0) return one;
  }
  return undefined;
}

/** Throws StateVersionError, which names the members that are behind. */
export function requireAllCanApply(
  server: StateMachineServer,
  own: CodeInfo,
  wanted: Wanted,
): void {
  const behind = membersBehind(server, own, wanted);
  if (behind.length === 0) return;
  const what = wanted.name === MIGRATE ? '' : `"${wanted.name}" of `;
  throw new StateVersionError(
    printable(
      `${what}version ${wanted.version} is not available yet: ${behind.sort().join(', ')}. ` +
        'Give all members the same new release, or remove those that are gone',
    ),
  );
}
