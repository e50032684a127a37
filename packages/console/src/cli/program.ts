import { readFileSync } from 'node:fs';
import { Command, CommanderError, InvalidArgumentError, Option } from 'commander';
import {
  InvalidArgumentError as BadOption,
  createConsoleLogger,
  ListenError,
  LOG_LEVELS,
  type LogLevel,
  type RaftPeer,
  readConfigurationFile,
} from 'kontiki';
import {
  badArgument,
  CliError,
  ExitCode,
  lineOf,
  onStopSignal,
  parseMembers,
  TLS_FILE_OPTIONS,
  type TlsFiles,
  tlsOf,
  variableOf,
  watchCertificates,
  watchNpx,
} from 'kontiki/cli';
import type { HttpsOptions } from '../options.js';
import { startRaftConsole } from '../start.js';

const NAME = 'kontiki-console';
const DEFAULT_PORT = 9870;
const TOKEN_VARIABLE = 'KONTIKI_CONSOLE_TOKEN';

interface Flags extends TlsFiles {
  readonly peers: RaftPeer[];
  readonly host: string;
  readonly port: number;
  readonly allowedHosts?: string[];
  readonly allowChanges?: boolean;
  readonly httpsCert?: string;
  readonly httpsKey?: string;
  readonly conf?: string;
  readonly timeout: number;
  readonly logLevel: LogLevel;
  readonly json?: boolean;
}

const integer = (min: number, max: number) => (text: string) => {
  if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
  throw new InvalidArgumentError(`Expected a whole number from ${min} to ${max}`);
};

function peersOf(text: string): RaftPeer[] {
  try {
    return parseMembers(text);
  } catch (error) {
    throw new InvalidArgumentError(lineOf(error));
  }
}

function createProgram(): Command {
  const manifest = readFileSync(new URL('../../package.json', import.meta.url), 'utf8');
  const peers = new Option(
    '--peers <list>',
    'any servers: host:port or name:host:port, with commas',
  );
  const program = new Command(NAME)
    .description('A web console for a cluster of Kontiki or Apache Ratis servers')
    .version((JSON.parse(manifest) as { version: string }).version)
    .exitOverride()
    .configureOutput({ outputError: () => undefined })
    .addOption(peers.argParser(peersOf).env(variableOf('--peers')).makeOptionMandatory())
    .option('--host <host>', 'the interface to listen on', '127.0.0.1')
    .option('--port <port>', 'the port; 0 picks a free one', integer(0, 65_535), DEFAULT_PORT)
    .option('--allowed-hosts <names>', 'host names that browsers use, besides localhost', (text) =>
      text.split(',').map((name) => name.trim()),
    )
    .option('--allow-changes', 'allow leadership transfers, snapshots and membership changes')
    .option('--https-cert <file>', 'serve HTTPS with this PEM certificate chain')
    .option('--https-key <file>', 'the key of that certificate')
    .option('--conf <file>', 'settings of the Raft client, as properties or XML')
    .option('--timeout <seconds>', 'how long a server may take to reply', integer(1, 600), 3)
    .addOption(new Option('--log-level <level>', 'what to log').choices(LOG_LEVELS).default('info'))
    .option('--json', 'print one line of JSON when the console is ready')
    .addHelpText('after', `\n${TOKEN_VARIABLE} presets the login token.`)
    .action(serve);
  for (const [, flag, help] of TLS_FILE_OPTIONS) {
    program.addOption(new Option(`${flag} <file>`, help).env(variableOf(flag)));
  }
  return program;
}

function httpsOf({ httpsCert, httpsKey }: Flags): HttpsOptions | undefined {
  if (httpsCert === undefined && httpsKey === undefined) return undefined;
  if (httpsCert === undefined || httpsKey === undefined) {
    throw badArgument('--https-cert and --https-key must be given together');
  }
  if (httpsKey.includes('-----BEGIN'))
    throw badArgument('--https-key takes a file, not its content');
  return { cert: readFileSync(httpsCert), key: readFileSync(httpsKey) };
}

async function serve(flags: Flags): Promise<void> {
  const { peers, host, port, allowedHosts, allowChanges, conf } = flags;
  const logger = createConsoleLogger({ level: flags.logLevel, stream: process.stderr });
  const stopped = new Promise<unknown>((resolve) => {
    onStopSignal(resolve);
    watchNpx(() => resolve(undefined));
  });
  const tls = tlsOf(flags);
  const preset = process.env[TOKEN_VARIABLE] || undefined;
  await using running = await startRaftConsole({
    ...{ peers, host, port, allowedHosts, allowChanges, logger },
    tls: tls && { default: tls },
    https: httpsOf(flags),
    properties: conf === undefined ? undefined : readConfigurationFile([conf]).properties,
    timeoutMs: flags.timeout * 1000,
    token: preset,
  });
  const renew = (): void => {
    const https = httpsOf(flags);
    if (https !== undefined) running.updateHttps(https);
  };
  const files = [flags.httpsCert, flags.httpsKey].filter((path) => path !== undefined);
  watchCertificates(files, renew, logger);
  const { url, token, loginUrl } = running;
  if (flags.json) console.log(JSON.stringify(preset ? { url } : { url, token, loginUrl }));
  else if (preset) console.log(`The console is ready. Log in with ${TOKEN_VARIABLE} at ${url}`);
  else console.log(`The console is ready. This link logs you in:\n\n  ${loginUrl}\n`);
  await stopped;
}

/** Runs the command, and returns its exit status. A failure is one line on standard error. */
export async function runCommand(args: readonly string[]): Promise<number> {
  try {
    await createProgram().parseAsync([...args], { from: 'user' });
    return ExitCode.OK;
  } catch (error) {
    if (error instanceof CommanderError) {
      if (error.exitCode === 0) return ExitCode.OK;
      console.error(`${NAME}: ${lineOf(error.message.replace(/^error: /, ''))}; see --help`);
      return ExitCode.BAD_ARGUMENT;
    }
    const next = error instanceof ListenError ? '; choose another --port or --host' : '';
    console.error(`${NAME}: ${lineOf(error)}${next}`);
    if (error instanceof CliError) return error.exitCode;
    return error instanceof BadOption ? ExitCode.BAD_ARGUMENT : ExitCode.FAILURE;
  }
}
