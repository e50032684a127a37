import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createCertificateAuthority, findFreePorts } from 'kontiki/testing';
import { LoadClient } from './load-client.js';
import { Program } from './program.js';
import type { ClusterSetup, Launch, Layout, Peer, System } from './system.js';

const NAMES = ['n0', 'n1', 'n2'];
const READY_TIMEOUT_MS = 180_000;

async function createLayout(setup: ClusterSetup): Promise<Layout> {
  const ports = await findFreePorts(2 * NAMES.length);
  const peers = NAMES.map((id, i) => ({
    id,
    address: `127.0.0.1:${ports[2 * i]}`,
    clientAddress: `127.0.0.1:${ports[2 * i + 1]}`,
  }));
  const directory = mkdtempSync(join(setup.parentDirectory, 'kontiki-compare-'));
  for (const name of NAMES) mkdirSync(join(directory, name));
  const ca = createCertificateAuthority('kontiki bench');
  const write = (content: string) => {
    const path = join(directory, `${randomUUID()}.pem`);
    writeFileSync(path, content, { mode: 0o600 });
    return path;
  };
  const tlsOf = (commonName: string) => {
    const issued = ca.issue({ commonName, dnsNames: ['localhost'], ipAddresses: ['127.0.0.1'] });
    return {
      tlsCa: write(ca.certificatePem),
      tlsCert: write(issued.certificatePem),
      tlsKey: write(issued.keyPem),
    };
  };
  const groupUuids = Array.from({ length: setup.groups }, () => randomUUID());
  return { setup, directory, peers, groupUuids, tlsOf };
}

/** Three server processes of one system, and the client processes that load them. */
export class Cluster {
  readonly #system: System;
  readonly #layout: Layout;
  readonly #servers: Program[] = [];
  readonly #clients: Program[] = [];
  /** Rejects when a server exits that was not killed on purpose. */
  readonly #failure: Promise<never>;
  #fail: (error: unknown) => void = () => undefined;
  readonly #killed = new Set<Program>();

  private constructor(system: System, layout: Layout) {
    this.#failure = new Promise((_, reject) => {
      this.#fail = reject;
    });
    this.#system = system;
    this.#layout = layout;
  }

  get layout(): Layout {
    return this.#layout;
  }

  get serverPids(): number[] {
    return this.#servers.map(({ pid }) => pid);
  }

  /** Starts the servers, runs `action`, and cleans up. Rejects as soon as a server exits. */
  static async run<T>(
    system: System,
    setup: ClusterSetup,
    action: (cluster: Cluster) => Promise<T>,
  ): Promise<T> {
    const layout = await createLayout(setup);
    const cluster = new Cluster(system, layout);
    const servers = cluster.#servers;
    const removeFiles = () => rmSync(layout.directory, { recursive: true, force: true });
    // After an interrupt, files left on a tmpfs would hold gigabytes of memory.
    process.once('exit', removeFiles);
    try {
      const started = Promise.all(layout.peers.map((_, at) => cluster.#startServer(at)));
      return await Promise.race([started.then(() => action(cluster)), cluster.#failure]);
    } finally {
      await Promise.all([...cluster.#clients, ...servers].map((program) => program.kill()));
      process.off('exit', removeFiles);
      removeFiles();
    }
  }

  /** Starts a system's client for all groups or a range of them, and waits for their leaders. */
  async connect(system: System, fromGroup = 0, toGroup?: number): Promise<LoadClient> {
    const groupUuids = this.#layout.groupUuids.slice(fromGroup, toGroup);
    const launch = system.client({ ...this.#layout, groupUuids });
    const program = this.#launch(`${system.name}-client-${fromGroup}`, launch);
    this.#clients.push(program);
    await program.event('ready', READY_TIMEOUT_MS);
    return new LoadClient(program, this.serverPids);
  }

  /** Kills a server, waits for `meanwhile`, and starts the server again on its directory. */
  async restart(at: number, meanwhile: () => Promise<void>): Promise<void> {
    const server = this.#servers[at] as Program;
    this.#killed.add(server);
    await server.kill();
    await meanwhile();
    await this.#startServer(at);
  }

  async #startServer(at: number): Promise<void> {
    const system = this.#system;
    const peer = this.#layout.peers[at] as Peer;
    const server = this.#launch(`${system.name}-${peer.id}`, system.server(this.#layout, peer));
    this.#servers[at] = server;
    server.failure().catch((error) => {
      if (!this.#killed.has(server)) this.#fail(error);
    });
    if (system.reportsReady) await server.event('ready', READY_TIMEOUT_MS);
  }

  #launch(name: string, launch: Launch): Program {
    return new Program({ name, logPath: join(this.#layout.directory, `${name}.log`), ...launch });
  }
}
