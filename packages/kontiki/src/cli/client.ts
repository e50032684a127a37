import { type Command, Option } from 'commander';
import { RaftClient } from '../client/index.js';
import { escaped } from '../common/printable.js';
import { GroupMismatchException, IllegalArgumentException } from '../protocol/exceptions.js';
import { createGroup } from '../protocol/group.js';
import type { RaftGroupId } from '../protocol/ids.js';
import { NO_RETRY, RETRY_FOREVER_NO_SLEEP } from '../protocol/retry/simple-policies.js';
import { createDeferred } from '../runtime/deferred.js';
import { CliError, lineOf } from './cli-error.js';
import { loadConfiguration } from './configuration.js';
import type { ConsoleIo } from './console-io.js';
import {
  addCommonOptions,
  type CommonOptions,
  loggerOf,
  parseGroupId,
  secondsFrom,
  tlsOf,
} from './options.js';

/** A hint is printed after this long without a reply, or after half the timeout if sooner. */
const HINT_MS = 3_000;

/** Options of every command that is a client. */
export interface ClientOptions extends CommonOptions {
  readonly raftGroup: RaftGroupId;
  readonly timeout: number;
}

/** Adds the options that every client command takes. */
export function addClientOptions(command: Command, groupId: RaftGroupId, text: string): Command {
  command
    .addOption(
      new Option('-g, --raftGroup <id>', 'group name or UUID')
        .argParser(parseGroupId)
        .default(groupId, text),
    )
    .addOption(
      new Option('--timeout <seconds>', 'give up after this long without a reply')
        .argParser(secondsFrom(1))
        .default(30),
    );
  return addCommonOptions(command, 'client');
}

/** The error for a group that the servers do not serve. It lists the groups that they do serve. */
async function otherGroup(
  client: RaftClient,
  { raftGroup, peers }: ClientOptions,
): Promise<CliError> {
  const signal = AbortSignal.timeout(HINT_MS);
  const lists = await Promise.allSettled(
    peers.map(({ id }) => client.groupManagement(id).list({ signal })),
  );
  const served = lists.flatMap((list) => (list.status === 'fulfilled' ? list.value.groupIds : []));
  const names = [...new Set(served.map(({ uuid }) => uuid))].join(', ');
  // Only administrators may list groups.
  const isListed = lists.some(({ status }) => status === 'fulfilled');
  const others = isListed ? ` (they serve ${names === '' ? 'none' : names})` : '';
  return new CliError(
    `the servers do not serve group ${raftGroup.uuid}${others}; ` +
      'pass the group id with --raftGroup, or use other --peers',
  );
}

/** A TLS port or a Netty RPC port closes a plaintext gRPC connection without an error message. */
function plaintextAdvice(failure: string): string {
  return /does not speak HTTP\/2/.test(failure)
    ? '; if it is a TLS port, --tls-ca is missing; if it is Netty RPC, -D raft.rpc.type=NETTY'
    : '';
}

/** Controls the inactivity timeout of a client command. */
export interface InactivityTimeout {
  /** How long one attempt waits for its reply. */
  readonly requestTimeoutMs: number;
  /** Reports a reply, which restarts the timeout. */
  readonly alive: () => void;
  /** Disables the timeout; the caller detects outages itself from now on. */
  readonly ignore: () => void;
}

/**
 * Runs `work` with a client, then closes the client. `work` calls `alive` on each reply. After
 * `--timeout` without one, this rejects with a CliError that names the last failure.
 */
export async function withClient<T>(
  options: ClientOptions,
  io: ConsoleIo,
  work: (
    client: RaftClient,
    alive: InactivityTimeout['alive'],
    inactivity: InactivityTimeout,
  ) => Promise<T>,
): Promise<T> {
  let lastFailure = '';
  const logger = loggerOf(options, io);
  const properties = loadConfiguration(options, {}, io, logger);
  const tls = tlsOf(options);
  const client = RaftClient.create({
    group: createGroup(options.raftGroup, options.peers),
    properties,
    logger,
    retryPolicy: {
      handle: (event) => {
        // The state machine does not understand the request; a retry cannot help.
        if (event.cause instanceof IllegalArgumentException) return NO_RETRY.handle(event);
        lastFailure = event.cause === undefined ? lastFailure : lineOf(event.cause);
        return RETRY_FOREVER_NO_SLEEP.handle(event);
      },
      toString: () => RETRY_FOREVER_NO_SLEEP.toString(),
    },
    ...(tls === undefined ? {} : { tls: { default: tls } }),
  });
  const inactivity = createDeferred<never>();
  const onTimeout = () => {
    const advice = tls === undefined ? plaintextAdvice(lastFailure) : '';
    const reason = lastFailure === '' ? '' : `: ${lastFailure}${advice}`;
    inactivity.reject(new CliError(`no reply within ${options.timeout} s${reason}`));
  };
  // Report early, so that a mistyped port is noticed before the timeout.
  const hint = setTimeout(
    () => {
      const reason = lastFailure === '' ? '' : `: ${lastFailure}`;
      io.err.write(escaped`no reply yet, trying for ${options.timeout} s${reason}\n`);
    },
    Math.min(HINT_MS, options.timeout * 500),
  );
  let timer = setTimeout(onTimeout, options.timeout * 1000);
  let isIgnored = false;
  const alive = () => {
    clearTimeout(hint);
    clearTimeout(timer);
    if (!isIgnored) timer = setTimeout(onTimeout, options.timeout * 1000);
  };
  const ignore = () => {
    isIgnored = true;
    alive();
  };
  const requestTimeoutMs = properties.get('raft.client.rpc.request.timeout');
  const result = work(client, alive, { requestTimeoutMs, alive, ignore });
  // After a timeout, pending requests fail when the client closes.
  result.catch(() => undefined);
  try {
    return await Promise.race([result, inactivity.promise]);
  } catch (error) {
    throw error instanceof GroupMismatchException ? await otherGroup(client, options) : error;
  } finally {
    clearTimeout(hint);
    clearTimeout(timer);
    await client.close();
  }
}
