/**
 * The clients of `upload`, `dfsio` and `keys`, each in a process of its own. A client reads lines
 * of `VERB PREFIX BYTES IN_FLIGHT COUNT SECONDS`, runs that loop over the keys `PREFIX/0`,
 * `PREFIX/1` and so on, and replies with its timing. Reads verify every byte.
 */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { clientProperties, javaArguments, writeConfiguration } from 'kontiki-interop/ozone';
import type { OzoneSetup } from 'kontiki-interop/ozone-servers';
import { Program } from '../compare/program.js';
import { REPOSITORY } from '../machine.js';
import type { KontikiCluster } from './kontiki-cluster.js';
import type { Loop, Timing } from './loop.js';
import { metered, type RoleProcess, type Usage } from './meter.js';

const READY_TIMEOUT_MS = 180_000;
/** A transfer that is slower than this counts as hung. */
const SLOWEST_BYTES_PER_MS = 5000;

/** `write` takes the client's default path. */
export type Verb = 'write' | 'raft' | 'stream' | 'read';
export type Measured = Timing & { readonly usage: Usage };

export class LoadProgram implements AsyncDisposable {
  readonly #program: Program;
  readonly #servers: readonly RoleProcess[];

  private constructor(program: Program, servers: readonly RoleProcess[]) {
    this.#program = program;
    this.#servers = servers;
  }

  static kontiki(cluster: KontikiCluster): Promise<LoadProgram> {
    const script = fileURLToPath(new URL('./kontiki-load.js', import.meta.url));
    const args = [script, randomUUID(), cluster.addresses.join(), ...cluster.tlsFiles];
    return LoadProgram.#start(cluster, process.execPath, args);
  }

  static ozone(cluster: OzoneService, replicas: number): Promise<LoadProgram> {
    const { security } = cluster;
    const oms = cluster.ozonePorts.map((rpcPort) => ({ rpcPort, host: security?.host }));
    const configuration = writeConfiguration(
      join(cluster.directory, 'client'),
      { ...clientProperties(oms), ...security?.properties },
      'ERROR',
    );
    const args = javaArguments('sh', {
      configuration,
      jvmOptions: ['-Xmx2g', ...(security?.jvmOptions ?? [])],
      main: { jar: configuration, name: join(REPOSITORY, 'bench/java/OzoneLoad.java') },
      args: [randomUUID(), String(replicas)],
    });
    const variables = Object.entries(security?.env ?? {}).map((pair) => pair.join('='));
    return LoadProgram.#start(cluster, 'env', [...variables, 'java', ...args]);
  }

  static async #start(cluster: Servers, command: string, args: string[]): Promise<LoadProgram> {
    const logPath = join(cluster.directory, `${randomUUID()}.log`);
    const program = new Program({ name: 'the client', command, arguments: args, logPath });
    try {
      await program.event('ready', READY_TIMEOUT_MS);
    } catch (error) {
      await program.kill();
      throw error;
    }
    return new LoadProgram(program, cluster.processes);
  }

  run(verb: Verb, prefix: string, bytes: number, loop: Loop): Promise<Measured> {
    const { inFlight, count, seconds } = loop;
    const expectedMs = (seconds ?? 0) * 1000 + (bytes * (count ?? 0)) / SLOWEST_BYTES_PER_MS;
    return metered([...this.#servers, { role: 'client', pid: this.#program.pid }], async () => {
      this.#program.send([verb, prefix, bytes, inFlight, count ?? 1e9, seconds ?? 1e9].join(' '));
      const done = await this.#program.event('done', READY_TIMEOUT_MS + expectedMs);
      return { seconds: Number(done['seconds']), taskSeconds: done['taskSeconds'] as number[] };
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#program.kill();
  }
}

type Servers = Pick<KontikiCluster, 'directory' | 'processes'>;
/** A cluster of either kind that Ozone's client can use. */
export type OzoneService = Servers &
  Pick<KontikiCluster, 'ozonePorts'> &
  Pick<OzoneSetup, 'security'>;
