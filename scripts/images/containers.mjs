/**
 * Runs a service of a Compose file as Docker would, with buildah.
 *
 * Each container has a network namespace of its own, on a bridge in a further namespace, where the
 * test's clients run. Nothing there has a route to the machine's network. buildah's chroot gives
 * the file systems. `launcherOf` adds the rest: the entry point is process 1, and has the user, the
 * capabilities and the read-only root that the service asks for.
 */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  appendFileSync,
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { REPOSITORY } from '../lib/files.mjs';
import { BUILDAH, buildah, outputOf } from './buildah.mjs';

const WAIT_MS = 180_000;
const DOCKER_CAPABILITIES = `audit_write chown dac_override fowner fsetid kill mknod
  net_bind_service net_raw setfcap setgid setpcap setuid sys_chroot`.split(/\s+/);
/** The launcher needs one more for its namespaces, and drops it. */
const LAUNCHER_CAPABILITIES = [...DOCKER_CAPABILITIES, 'sys_admin'].map(
  (name) => `CAP_${name.toUpperCase()}`,
);
/** Where each container has the file that gives its nodes the defaults of eight cores. */
const BIG_MACHINE = '/etc/big-machine.cjs';
const USERS = { '': '0:0', node: '1000:1000' };
const HOMES = { 0: '/root', 1000: '/home/node' };

/** Resolves to the status and the whole output of a program. */
function attempt([program, ...args], options = {}) {
  return new Promise((resolve) => {
    execFile(program, args, { timeout: WAIT_MS, ...options }, (error, out, err) => {
      resolve({ status: error === null ? 0 : (error.code ?? error.signal), text: out + err });
    }).stdin.end();
  });
}

/** Compose splits a text as a shell does, and replaces nothing but `$$`. */
export function wordsOf(given) {
  const split = (text) =>
    text
      .match(/(?:[^\s'"]|'[^']*'|"[^"]*")+/g)
      .map((word) => word.replace(/(['"])(.*?)\1/gs, '$2'));
  const words = typeof given === 'string' ? split(given) : given;
  return words?.map((word) => word.replaceAll('$$', '$'));
}

/** A network namespace that lasts until `close`, or the end of this process. */
async function newNamespace() {
  const script = 'ip link set lo up && echo && exec cat';
  const holder = spawn('unshare', ['--net', 'sh', '-ec', script], { stdio: ['pipe', 'pipe', 2] });
  await once(holder.stdout, 'data', { signal: AbortSignal.timeout(WAIT_MS) });
  const enter = ['nsenter', `--target=${holder.pid}`, '--net'];
  const ip = (...lines) => outputOf(...enter, 'sh', '-ec', `ip ${lines.join('; ip ')}`);
  return { pid: holder.pid, enter, ip, close: () => holder.stdin.end() };
}

const images = new Map();
function configOf(image) {
  const inspect = async () => JSON.parse(await buildah('inspect', '--type=image', image));
  if (!images.has(image)) images.set(image, inspect());
  return images.get(image).then(({ Docker }) => Docker.config);
}

/** The words that give a program the user, the capabilities and the variables of the service. */
function identityOf(service, config) {
  const user = service.user ?? config.User;
  const [uid, gid = '0'] = (USERS[user] ?? user).split(':');
  const kept = service.cap_drop?.includes('ALL') ? [] : DOCKER_CAPABILITIES;
  const variables = Object.entries(service.environment ?? {}).map((pair) => pair.join('='));
  return [
    ...['setpriv', `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups', '--inh-caps=-all'],
    `--bounding-set=${['-all', ...kept].join(',+')}`,
    ...['env', '--ignore-environment', `--chdir=${config.WorkingDir || '/'}`],
    ...[`HOME=${HOMES[uid] ?? '/'}`, ...config.Env, ...variables],
    `NODE_OPTIONS=--require=${BIG_MACHINE}`,
  ];
}

function launcherOf(service, config) {
  const entrypoint = wordsOf(service.entrypoint);
  const command = wordsOf(service.command) ?? (entrypoint ? [] : (config.Cmd ?? []));
  const protect = service.read_only ? 'mount -o remount,bind,ro /; ' : '';
  return [
    ...['unshare', '--pid', '--fork', '--kill-child', '--mount-proc'],
    ...['sh', '-ec', `${protect}exec "$@"`, 'sh', ...identityOf(service, config)],
    ...(entrypoint ?? config.Entrypoint),
    ...command,
  ];
}

/** Undefined if the process has ended. */
function procFile(path, read = (one) => readFileSync(one, 'utf8')) {
  try {
    return read(`/proc/${path}`);
  } catch (error) {
    if (!['ENOENT', 'ESRCH'].includes(error.code)) throw error;
    return undefined;
  }
}

function descendantsOf(pid) {
  const threads = procFile(`${pid}/task`, readdirSync) ?? [];
  const children = threads.flatMap(
    (id) => procFile(`${pid}/task/${id}/children`)?.match(/\d+/g) ?? [],
  );
  return children.flatMap((child) => [child, ...descendantsOf(child)]);
}

class Container {
  /** Standard output and standard error so far. */
  output = '';
  #service;
  #config;
  #child;

  constructor(service, config, [program, ...args]) {
    this.#service = service;
    this.#config = config;
    this.#child = spawn(program, args, { stdio: ['ignore', 'pipe', 'pipe'] });
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      stream.setEncoding('utf8').on('data', (text) => {
        this.output += text;
      });
    }
    /** Resolves to the exit status. */
    this.ended = once(this.#child, 'close').then(([status, signal]) => status ?? signal);
  }

  /** Its processes, with the ids that this machine gives them. The entry point comes first. */
  processes() {
    // By now, the id of a process that has ended may belong to another container.
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return [];
    const depthOf = (status) => /^NSpid:(.*)/m.exec(status)[1].split('\t').length;
    return descendantsOf(this.#child.pid).flatMap((pid) => {
      const status = procFile(`${pid}/status`);
      if (status === undefined || depthOf(status) === depthOf(procFile('self/status'))) return [];
      const field = (name) => new RegExp(`^${name}:\t(.*)`, 'm').exec(status)[1].trim();
      const command = procFile(`${pid}/cmdline`)?.split('\0') ?? [];
      return [{ pid: Number(pid), command, field }];
    });
  }

  /** As `docker exec`. */
  async exec(...words) {
    const [init] = this.processes();
    if (init === undefined) return { status: 'not running', text: '' };
    const enter = [
      'nsenter',
      `--target=${init.pid}`,
      '--mount',
      '--pid',
      '--net',
      '--root',
      '--wd',
    ];
    return await attempt([...enter, ...identityOf(this.#service, this.#config), ...words]);
  }

  /** Runs the health check of the service once. */
  check() {
    const { test } = this.#service.healthcheck;
    const [kind, ...words] = wordsOf(typeof test === 'string' ? ['CMD-SHELL', test] : test);
    return kind === 'CMD' ? this.exec(...words) : this.exec('/bin/sh', '-c', ...words);
  }

  /** Repeats `isDone` until it is true. Fails if the container ends first. */
  async until(isDone) {
    for (const deadline = Date.now() + WAIT_MS; !(await isDone()); await sleep(250)) {
      assert.equal(this.#child.exitCode, null, `the container has ended:\n${this.output}`);
      assert.ok(Date.now() < deadline, `timed out; the container says:\n${this.output}`);
    }
  }

  async untilHealthy() {
    await this.until(async () => (await this.check()).status === 0);
  }

  /** As `docker stop`, which signals only process 1. Resolves to the exit status. */
  stop(signal = 'SIGTERM') {
    const [init] = this.processes();
    if (init !== undefined) process.kill(init.pid, signal);
    else this.#child.kill(signal);
    return this.ended;
  }
}

/** The containers, volumes and network of one Compose file, whose folder is `folder`. */
export class Project {
  #network;
  #hosts = new Map();
  #cleanUps = [];

  static async create(folder) {
    const project = new Project();
    project.folder = folder;
    project.#network = await newNamespace();
    await project.#network.ip(
      'link add bridge0 up type bridge',
      'address add 10.0.0.1/24 dev bridge0',
    );
    writeFileSync(join(folder, 'hosts'), '127.0.0.1 localhost\n::1 localhost\n');
    writeFileSync(join(folder, 'resolv.conf'), 'nameserver 127.0.0.1\n');
    // Without this file, mc writes one whose aliases name public servers.
    mkdirSync(join(folder, '.mc'));
    writeFileSync(join(folder, '.mc/config.json'), '{"version":"10","aliases":{}}');
    return project;
  }

  /** Gives the service its name in the network, and returns its address. */
  addressOf(name) {
    if (!this.#hosts.has(name)) {
      this.#hosts.set(name, { address: `10.0.0.${this.#hosts.size + 2}` });
      appendFileSync(join(this.folder, 'hosts'), `${this.#hosts.get(name).address} ${name}\n`);
    }
    return this.#hosts.get(name).address;
  }

  /** Runs lines of bash on the network, in the project's folder. */
  attempt(script, env = {}) {
    const options = {
      cwd: this.folder,
      env: { PATH: process.env.PATH, HOME: this.folder, ...env },
    };
    const shell = ['bash', '--norc', '-euo', 'pipefail', '-c', script];
    return attempt([...this.#network.enter, ...shell], options);
  }

  /** Starts a new container for the service. Its volumes stay from any earlier one. */
  async start(name, service) {
    const address = this.addressOf(name);
    const host = this.#hosts.get(name);
    host.namespace ??= await this.#connect(address);
    const config = await configOf(service.image);
    const id = await buildah(
      'from',
      '--pull-never',
      `--name=${crypto.randomUUID()}`,
      service.image,
    );
    this.#cleanUps.push(() => buildah('rm', id));
    const volumes = await Promise.all((service.volumes ?? []).map((one) => this.#mount(one, id)));
    for (const file of ['hosts', 'resolv.conf'])
      volumes.push(`${this.folder}/${file}:/etc/${file}:ro`);
    volumes.push(`${join(REPOSITORY, 'test/big-machine.cjs')}:${BIG_MACHINE}:ro`);
    const container = new Container(service, config, [
      ...[...host.namespace.enter, ...BUILDAH, 'run', '--isolation=chroot', '--no-hosts'],
      ...[
        '--user=0',
        `--cap-add=${LAUNCHER_CAPABILITIES}`,
        ...volumes.map((volume) => `--volume=${volume}`),
      ],
      ...[id, '--', ...launcherOf(service, config)],
    ]);
    this.#cleanUps.push(() => container.stop('SIGKILL'));
    return container;
  }

  async close() {
    for (const cleanUp of this.#cleanUps.reverse()) await cleanUp();
    this.#network.close();
  }

  async #connect(address) {
    const namespace = await newNamespace();
    this.#cleanUps.push(() => namespace.close());
    const link = `veth${address.split('.').at(-1)}`;
    const peer = `peer name eth0 netns ${namespace.pid}`;
    await this.#network.ip(`link add ${link} up master bridge0 type veth ${peer}`);
    await namespace.ip(`address add ${address}/24 dev eth0`, 'link set eth0 up');
    // Docker lets any user listen on any port of a container's own network.
    const setting = '/proc/sys/net/ipv4/ip_unprivileged_port_start';
    await outputOf(...namespace.enter, 'sh', '-ec', `echo 0 > ${setting}`);
    return namespace;
  }

  /**
   * Docker creates a missing folder for root. A new named volume gets the owner and the mode of the
   * folder in the image.
   */
  async #mount(volume, containerId) {
    const [source, target, ...options] = volume.split(':');
    const path = join(this.folder, source);
    if (!existsSync(path)) {
      mkdirSync(path, { recursive: true, mode: 0o755 });
      const below = source.startsWith('.') ? '' : join(await buildah('mount', containerId), target);
      if (existsSync(below)) {
        const { uid, gid, mode } = statSync(below);
        chownSync(path, uid, gid);
        chmodSync(path, mode);
      }
    }
    return [path, target, ...options].join(':');
  }
}
