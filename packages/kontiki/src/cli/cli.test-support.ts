import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { type CertificateUsage, createCertificateAuthority } from '../runtime/certificates.js';
import { runCli } from './main.js';

export { findFreePorts as freePorts } from '../testing/process/index.js';

const RUN = fileURLToPath(new URL('./run.js', import.meta.url));

export interface CommandResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** Runs a command in this process. */
export async function kontiki(...args: string[]): Promise<CommandResult> {
  let out = '';
  let err = '';
  const code = await runCli(args, {
    out: { write: (text) => (out += text) },
    err: { write: (text) => (err += text) },
  });
  return { code, out, err };
}

/** Runs a command in a process of its own. */
export async function kontikiProcess(...args: string[]): Promise<CommandResult> {
  const child = spawn(process.execPath, [RUN, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  let out = '';
  let err = '';
  child.stdout.on('data', (data: Buffer) => (out += data.toString()));
  child.stderr.on('data', (data: Buffer) => (err += data.toString()));
  const [code] = (await once(child, 'close')) as [number];
  return { code, out, err };
}

/** The processes of each test; they must exit before its folder is removed. */
const running = new WeakMap<TestContext, ChildProcess[]>();

async function killServers(t: TestContext): Promise<void> {
  const left = (running.get(t) ?? []).filter((child) => {
    return child.exitCode === null && child.signalCode === null;
  });
  await Promise.all(left.map((child) => stopped(child, 'SIGKILL')));
}

/** Starts a `kontiki server` process and waits until it is ready. It is killed after the test. */
export function startServer(t: TestContext, ...args: string[]): Promise<ChildProcess> {
  return startServerWith(t, [], ...args);
}

/** The same through `wrapper`, a command that replaces itself with its further arguments. */
export async function startServerWith(
  t: TestContext,
  wrapper: readonly string[],
  ...args: string[]
): Promise<ChildProcess> {
  const [program = '', ...rest] = [...wrapper, process.execPath, RUN, 'server', ...args];
  const child = spawn(program, rest, { stdio: ['ignore', 'pipe', 'pipe'] });
  running.set(t, [...(running.get(t) ?? []), child]);
  t.after(() => killServers(t));
  let err = '';
  child.stderr.on('data', (data: Buffer) => (err += data.toString()));
  for await (const line of createInterface({ input: child.stdout })) {
    if (line.startsWith('ready ')) return child;
  }
  throw new Error(`the server ended: ${err}`);
}

/** Signals a process and returns its exit status. */
export async function stopped(child: ChildProcess, signal: NodeJS.Signals): Promise<unknown> {
  const exit = once(child, 'exit');
  child.kill(signal);
  return (await exit)[0];
}

/** A folder that is removed after the test. */
export async function temporaryFolder(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-cli-'));
  t.after(async () => {
    await killServers(t);
    await rm(folder, { recursive: true, force: true });
  });
  return folder;
}

/** Writes a CA certificate and one signed by it into a folder; returns the matching options. */
export async function tlsOptions(
  folder: string,
  name: string,
  authority = createCertificateAuthority(`authority of ${name}`),
  usages?: readonly CertificateUsage[],
): Promise<string[]> {
  const limits = usages === undefined ? {} : { usages };
  const issued = authority.issue({ commonName: name, ipAddresses: ['127.0.0.1'], ...limits });
  const [ca, cert, key] = ['ca', 'cert', 'key'].map((kind) => join(folder, `${name}-${kind}.pem`));
  if (ca === undefined || cert === undefined || key === undefined) throw new Error('unreachable');
  await writeFile(ca, authority.certificatePem);
  await writeFile(cert, issued.certificatePem);
  await writeFile(key, issued.keyPem);
  return ['--tls-ca', ca, '--tls-cert', cert, '--tls-key', key];
}
