/**
 * Runs Apache Ozone's unchanged programs, for tests and benchmarks.
 *
 * Settings alone do not keep Ozone's servers on loopback, and they have no authentication: run them
 * in a network namespace that has only loopback. Clients need no such care.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { type ArtifactSet, cachePrefixOf, download, jarsOf } from './artifacts.js';

export { OZONE_VERSION } from './artifacts.js';

const PROGRAMS = {
  sh: ['client', 'ozone.shell.OzoneShell'],
  fs: ['client', 'fs.ozone.OzoneFsShell'],
  freon: ['freon', 'ozone.freon.Freon'],
  admin: ['admin', 'ozone.admin.OzoneAdmin'],
  dfsio: ['hadoop', 'fs.TestDFSIO'],
  /** `hadoop fs`, with S3A. */
  s3a: ['s3a', 'fs.FsShell'],
  scm: ['scm', 'hdds.scm.server.StorageContainerManagerStarter'],
  om: ['om', 'ozone.om.OzoneManagerStarter'],
  datanode: ['datanode', 'ozone.HddsDatanodeService'],
  s3g: ['s3g', 'ozone.s3.Gateway'],
} as const satisfies Record<string, readonly [ArtifactSet, mainClass: string]>;

export type Program = keyof typeof PROGRAMS;
export type Properties = Readonly<Record<string, string | number | boolean>>;

const OPENED = ['base/java.nio', 'base/java.lang', 'base/java.lang.reflect'];
const JVM_OPTIONS = [
  ...[...OPENED, 'management/com.sun.jmx.mbeanserver'].map(
    (name) => `--add-opens=java.${name}=ALL-UNNAMED`,
  ),
  '-Dorg.apache.ratis.thirdparty.io.netty.tryReflectionSetAccessible=true',
  '-Dorg.apache.ratis.thirdparty.io.netty.allocator.useCacheForAllThreads=false',
  '-Dfile.encoding=UTF-8',
];
/** They cut the start-up time, and the top speed: not for a process that is measured. */
const QUICK_START = [
  '-XX:TieredStopAtLevel=1',
  '-XX:+UseSerialGC',
  '-XX:+UnlockDiagnosticVMOptions',
  '-XX:-BytecodeVerificationRemote',
  '-Xshare:auto',
  '-Xlog:disable',
];
const DEFAULT_TIMEOUT_MS = 600_000;

/** Downloads what these programs need, unless it is cached. */
export function prepare(programs: readonly Program[]): Promise<void> {
  return download(programs.map((program) => PROGRAMS[program][0]));
}

export interface OmPorts {
  readonly rpcPort: number;
  readonly grpcPort?: number | undefined;
  /** Default: 127.0.0.1. */
  readonly host?: string | undefined;
}

/** The host of `ofs://` addresses, with `clientProperties`. */
export const SERVICE_ID = 'store';
export const GRPC_TRANSPORT = 'org.apache.hadoop.ozone.om.protocolPB.GrpcOmTransportFactory';

/** The settings of a client of these OMs on loopback. */
export function clientProperties(
  oms: readonly OmPorts[],
  transport: 'rpc' | 'grpc' = 'rpc',
): Properties {
  const properties: Record<string, string | number | boolean> = {
    'ozone.om.service.ids': SERVICE_ID,
    [`ozone.om.nodes.${SERVICE_ID}`]: oms.map((_, index) => `om${index}`).join(),
    'ozone.freon.http.enabled': false,
    'ozone.tracing.enabled': false,
  };
  for (const [index, { rpcPort, grpcPort, host = '127.0.0.1' }] of oms.entries()) {
    properties[`ozone.om.address.${SERVICE_ID}.om${index}`] = `${host}:${rpcPort}`;
    if (grpcPort) properties[`ozone.om.grpc.port.${SERVICE_ID}.om${index}`] = grpcPort;
  }
  if (transport === 'grpc') properties['ozone.om.transport.class'] = GRPC_TRANSPORT;
  return properties;
}

function xmlOf(properties: Properties): string {
  const text = (value: unknown) => String(value).replace(/[<>&]/g, (c) => `&#${c.charCodeAt(0)};`);
  const rows = Object.entries(properties).map(
    ([name, value]) =>
      `<property><name>${text(name)}</name><value>${text(value)}</value></property>`,
  );
  return ['<configuration>', ...rows, '</configuration>', ''].join('\n');
}

/**
 * Writes `ozone-site.xml`, `core-site.xml` and the settings of the log, which goes to standard
 * error. The reports of freon and TestDFSIO are log lines, and are kept at any `logLevel`.
 */
export function writeConfiguration(
  directory: string,
  properties: Properties,
  logLevel: 'ERROR' | 'WARN' | 'INFO' | 'DEBUG' = 'WARN',
): string {
  mkdirSync(directory, { recursive: true });
  const hadoop = {
    'fs.ofs.impl': 'org.apache.hadoop.fs.ozone.RootedOzoneFileSystem',
    'hadoop.tmp.dir': join(directory, 'tmp'),
    'mapreduce.jobtracker.staging.root.dir': join(directory, 'staging'),
  };
  writeFileSync(join(directory, 'ozone-site.xml'), xmlOf(properties));
  writeFileSync(join(directory, 'core-site.xml'), xmlOf({ ...hadoop, ...properties }));
  const log = [
    `rootLogger=${logLevel},console`,
    'appender.console=org.apache.log4j.ConsoleAppender',
    'appender.console.Target=System.err',
    'appender.console.layout=org.apache.log4j.PatternLayout',
    'appender.console.layout.ConversionPattern=%d{ABSOLUTE} %p %c{1}: %m%n',
    'logger.org.apache.hadoop.util.NativeCodeLoader=ERROR',
    'logger.org.apache.hadoop.ozone.freon=INFO',
    'logger.org.apache.hadoop.fs.TestDFSIO=INFO',
  ];
  writeFileSync(join(directory, 'log4j.properties'), log.map((one) => `log4j.${one}\n`).join(''));
  return directory;
}

export interface LaunchOptions {
  /** A directory that `writeConfiguration` has written. */
  readonly configuration: string;
  readonly args?: readonly string[];
  readonly jvmOptions?: readonly string[];
  /** See `QUICK_START`. */
  readonly isQuickStart?: boolean;
  /** Starts from an archive of its classes. Making that costs the first run as much as a start. */
  readonly isArchived?: boolean;
  /** Runs this class of this jar instead, on the program's class path. */
  readonly main?: { readonly jar: string; readonly name: string };
  readonly env?: Readonly<Record<string, string>>;
}

export function classPathOf(program: Program): string[] {
  return jarsOf(PROGRAMS[program][0]);
}

/** The arguments of `java`, for a caller that starts the process itself. */
export function javaArguments(program: Program, options: LaunchOptions): string[] {
  const { configuration, args = [], jvmOptions = [], isQuickStart, main } = options;
  // The directory comes last: classes after a directory cannot be archived.
  const classPath = [...classPathOf(program), ...(main ? [main.jar] : []), configuration];
  return [
    ...JVM_OPTIONS,
    ...(isQuickStart ? QUICK_START : []),
    `-Dlog4j.configuration=file:${join(configuration, 'log4j.properties')}`,
    ...jvmOptions,
    '-cp',
    classPath.join(delimiter),
    main?.name ?? `org.apache.hadoop.${PROGRAMS[program][1]}`,
    ...args,
  ];
}

/** Starts a program, which is killed when this process exits. */
export function launch(program: Program, options: LaunchOptions): ChildProcessWithoutNullStreams {
  const archive = `${options.main?.jar ?? cachePrefixOf(PROGRAMS[program][0])}.jsa`;
  const draft = `${archive}.${randomUUID()}`;
  const sharing = existsSync(archive)
    ? `-XX:SharedArchiveFile=${archive}`
    : `-XX:ArchiveClassesAtExit=${draft}`;
  const args = [...(options.isArchived ? [sharing] : []), ...javaArguments(program, options)];
  const env = { ...process.env, LC_ALL: 'C.UTF-8', AWS_EC2_METADATA_DISABLED: 'true' };
  const child = spawn('java', args, {
    cwd: options.configuration,
    env: { ...env, ...options.env },
  });
  const kill = (): void => void child.kill('SIGKILL');
  process.on('exit', kill);
  child.once('close', (status) => {
    process.off('exit', kill);
    if (status === 0 && existsSync(draft)) renameSync(draft, archive);
    rmSync(draft, { force: true });
  });
  return child;
}

export interface Finished {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** Runs a program to its end. A client retries for hours while no OM answers, hence the limit. */
export function run(
  program: Program,
  options: LaunchOptions & { readonly timeoutMs?: number },
): Promise<Finished> {
  const child = launch(program, options);
  const output = { stdout: '', stderr: '' };
  child.stdin.end();
  for (const name of ['stdout', 'stderr'] as const) {
    child[name].setEncoding('utf8').on('data', (text) => {
      output[name] += text;
    });
  }
  const timer = setTimeout(() => child.kill('SIGKILL'), options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
  return new Promise<Finished>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (status) => resolve({ status, ...output }));
  }).finally(() => clearTimeout(timer));
}
