/** The runs of `upload`, `dfsio` and `keys`: which client loads which cluster, and how. */
import type { LoadProgram, Measured, Verb } from './load-program.js';
import type { StoreOptions } from './options.js';

export const KEY_BYTES = 4096;
const WARM_UP_BYTES = 256e6;

export interface Run {
  readonly benchmark: 'upload' | 'dfsio' | 'keys';
  readonly servers: 'Kontiki' | 'Ozone';
  /** With Ozone's client neither system fsyncs blocks, which is Ozone's default. */
  readonly client: 'Kontiki' | 'Ozone';
  readonly path: Exclude<Verb, 'read'>;
  readonly compose: boolean;
  readonly connections: number;
  /** Whether the data is read back. Runs that differ only in how they write leave that out. */
  readonly reads: boolean;
}

export interface RunResult extends Run {
  readonly written: Measured;
  readonly read: Measured | undefined;
}

/** The first run of each benchmark has the defaults. */
export function planRuns(options: StoreOptions): Run[] {
  const { benchmarks, systems, tls, allRows } = options;
  const [compose = false] = options.compose;
  const base = { compose, connections: 1, reads: false };
  const own = { ...base, servers: 'Kontiki', client: 'Kontiki' } as const;
  const java = (benchmark: Run['benchmark'], paths: Run['path'][]): Run[] =>
    (systems.includes('ozone') ? (['Kontiki', 'Ozone'] as const) : [])
      .filter((servers) => allRows || servers === 'Ozone' || benchmark === 'upload')
      .flatMap((servers) =>
        paths.map((path, at): Run => {
          const reads = at === 0 && (allRows || benchmark === 'dfsio');
          return { ...base, benchmark, servers, client: 'Ozone', path, reads };
        }),
      );
  // A file of many gigabytes is uploaded once.
  const isHuge = options.uploadBytes >= 10e9;
  const uploads = options.compose.flatMap((isOn) =>
    (['stream', 'raft'] as const).map((path): Run => {
      const reads = isOn === compose && path === 'stream';
      return { ...own, benchmark: 'upload', path, compose: isOn, reads };
    }),
  );
  const runs: Run[] = [
    ...(isHuge ? uploads.slice(0, 1) : uploads),
    ...java('upload', ['stream', 'raft']),
    { ...own, benchmark: 'dfsio', path: 'stream', reads: true },
    ...options.connections.map(
      (connections): Run => ({ ...own, benchmark: 'dfsio', path: 'raft', connections }),
    ),
    ...java('dfsio', ['stream', 'raft']),
    { ...own, benchmark: 'keys', path: 'raft', reads: true },
    ...java('keys', ['raft']),
  ];
  return runs.filter(
    ({ benchmark, servers, client }) =>
      benchmarks.includes(benchmark) &&
      (servers === 'Ozone' || (systems.includes('kontiki') && !(tls && client === 'Ozone'))),
  );
}

export function nameOf({ servers, client, path, compose, connections }: Run): string {
  return [
    servers === client ? servers : `${servers} with ${client}'s client`,
    path === 'raft' ? 'Raft path' : 'data streams',
    ...(compose ? ['compose on'] : []),
    ...(connections > 1 ? [`${connections} connections`] : []),
  ].join(', ');
}

export function bytesOf({ benchmark }: Run, options: StoreOptions): number {
  return { upload: options.uploadBytes, dfsio: options.fileBytes, keys: KEY_BYTES }[benchmark];
}

/** What the runs write to all replicas together, their warm-ups included. */
export function spaceFor(runs: readonly Run[], options: StoreOptions): number {
  const sizes = runs.map((run) => {
    const bytes = bytesOf(run, options) * (run.benchmark === 'dfsio' ? options.files : 1);
    return bytes + Math.min(bytes, WARM_UP_BYTES);
  });
  return sizes.reduce((sum, size) => sum + size, 0) * options.replicas;
}

/** Measures the runs of one client against one cluster. */
export class Runner {
  readonly #client: LoadProgram;
  readonly #options: StoreOptions;
  readonly #flush: () => void;
  readonly #warmPaths = new Set<string>();

  constructor(client: LoadProgram, options: StoreOptions, flush: () => void) {
    this.#client = client;
    this.#options = options;
    this.#flush = flush;
  }

  async measure(run: Run): Promise<RunResult> {
    const { files, inFlight } = this.#options;
    // At Ozone's rate, fewer seconds would have too few keys for its compiler and for a mean.
    const seconds = this.#options.seconds * (run.servers === 'Ozone' ? 2.5 : 1);
    const bytes = bytesOf(run, this.#options);
    const prefix = `${run.benchmark}-${run.path}`;
    const count = run.benchmark === 'dfsio' ? files : 1;
    const loop = run.benchmark === 'keys' ? { inFlight, seconds } : { inFlight: count, count };
    // Kontiki's client chooses data streams for large blocks by itself.
    const verb = run.client === 'Kontiki' && run.path === 'stream' ? 'write' : run.path;
    const warmPath = run.benchmark === 'keys' ? 'keys' : run.path;
    const needed = run.reads ? [warmPath, `read after ${warmPath}`] : [warmPath];
    if (!needed.every((path) => this.#warmPaths.has(path))) {
      for (const path of needed) this.#warmPaths.add(path);
      const size = Math.min(bytes, Math.ceil(WARM_UP_BYTES / count));
      const { taskSeconds } = await this.#client.run(verb, `warm-${prefix}`, size, loop);
      const all = { ...loop, count: taskSeconds.length, seconds: seconds / 2 };
      if (run.reads) await this.#client.run('read', `warm-${prefix}`, size, all);
    }
    this.#flush();
    const written = await this.#client.run(verb, prefix, bytes, loop);
    if (!run.reads) return { ...run, written, read: undefined };
    this.#flush();
    const all = { ...loop, count: written.taskSeconds.length };
    return { ...run, written, read: await this.#client.run('read', prefix, bytes, all) };
  }
}
