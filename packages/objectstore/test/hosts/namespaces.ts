/**
 * Runs a program in network, mount and process namespaces of its own. No packet can leave them. All
 * their processes, devices and files end with the program, and it ends with its caller.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';

const NAMESPACES = ['--net', '--mount', '--pid', '--kill-child', '--mount-proc'];
const MARK = 'KONTIKI_BED_OF_HOSTS';
/** With their Debian packages. */
const TOOLS = {
  unshare: 'util-linux',
  nsenter: 'util-linux',
  ip: 'iproute2',
  cc: 'gcc',
  openssl: 'openssl',
};

/** Why this machine can have no bed, or false if it can. It suits the option `skip` of a test. */
export function whyNoHosts(): string | false {
  const needs = (what: string): string => `the bed of hosts needs ${what}`;
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return needs('root on Linux');
  for (const [tool, from] of Object.entries(TOOLS)) {
    if (spawnSync(tool, ['--version']).error) return needs(`${tool}, from the package ${from}`);
  }
  try {
    closeSync(openSync('/dev/net/tun', 'r+'));
  } catch (error) {
    return needs(`/dev/net/tun (${(error as NodeJS.ErrnoException).code})`);
  }
  const { status } = spawnSync('unshare', [...NAMESPACES, 'true']);
  return status !== 0 && needs('the right to make namespaces');
}

export const isInNamespaces = (): boolean => process.pid === 1 && process.env[MARK] === '1';

/** Runs this program again in new namespaces, and resolves to whether it has succeeded there. */
async function runAgain(): Promise<boolean> {
  const why = whyNoHosts();
  if (why) throw new Error(why);
  const [, ...args] = process.argv;
  const child = spawn('unshare', [...NAMESPACES, process.execPath, ...process.execArgv, ...args], {
    stdio: ['pipe', 'inherit', 'inherit'],
    env: { ...process.env, [MARK]: '1' },
  });
  const [status] = await once(child, 'close');
  return status === 0;
}

export function inNamespaces(main: () => Promise<boolean>): Promise<boolean> {
  if (!isInNamespaces()) return runAgain();
  // The pipe closes however the caller ends, also by SIGKILL.
  process.stdin.on('close', () => process.exit(130)).resume();
  return main();
}
