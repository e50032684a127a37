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

/** A word on why nothing is answered comes after so long, or after half of the time-out. */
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
      new Option('-g, --raftGroup <id>', 'group id, a UUID or 16 characters')
        .argParser(parseGroupId)
        .default(groupId, text),
    )
    .addOption(
      new Option('--timeout <seconds>', 'gives up when the servers do not answer for so long')
        .argParser(secondsFrom(1))
        .default(30),
    );
  return addCommonOptions(command, 'client');
}

/** The servers do not have the group that they were asked for: which ones they have. */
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
  // Who is no administrator is not told.
  const isTold = lists.some(({ status }) => status === 'fulfilled');
  const others = isTold ? `, but ${names === '' ? 'none' : names}` : '';
  return new CliError(
    `the servers do not serve group ${raftGroup.uuid}${others}; ` +
      'name the group by --raftGroup, or ask other --peers',
  );
}

/** Who judges whether the servers are silent. */
export interface Silence {
  /** How long one attempt waits for its answer. */
  readonly requestTimeoutMs: number;
  /** Something was answered: the time begins anew. */
  readonly alive: () => void;
  /** From now on the work judges by itself. */
  readonly ignore: () => void;
}

/**
 * Runs `work` with a client and closes it. `work` calls `alive` when something was answered; when
 * nothing was for the time that the user gave, everything is given up with a CliError that says
 * what happened last.
 */
export async function withClient<T>(
  options: ClientOptions,
  io: ConsoleIo,
  work: (client: RaftClient, alive: Silence['alive'], silence: Silence) => Promise<T>,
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
        // The state machine does not know the request, and never will.
        if (event.cause instanceof IllegalArgumentException) return NO_RETRY.handle(event);
        lastFailure = event.cause === undefined ? lastFailure : lineOf(event.cause);
        return RETRY_FOREVER_NO_SLEEP.handle(event);
      },
      toString: () => RETRY_FOREVER_NO_SLEEP.toString(),
    },
    ...(tls === undefined ? {} : { tls: { default: tls } }),
  });
  const silence = createDeferred<never>();
  const giveUp = () => {
    // A TLS port hangs up on plain text without a word.
    const isMute = tls === undefined && /does not speak HTTP\/2/.test(lastFailure);
    const advice = isMute ? '; if it is a TLS port, --tls-ca is missing' : '';
    const reason = lastFailure === '' ? '' : `: ${lastFailure}${advice}`;
    silence.reject(new CliError(`no answer within ${options.timeout} s${reason}`));
  };
  // Who mistyped a port should not have to wait for the end to hear of it.
  const hint = setTimeout(
    () => {
      const reason = lastFailure === '' ? '' : `: ${lastFailure}`;
      io.err.write(escaped`no answer yet, trying for ${options.timeout} s${reason}\n`);
    },
    Math.min(HINT_MS, options.timeout * 500),
  );
  let timer = setTimeout(giveUp, options.timeout * 1000);
  let isIgnored = false;
  const alive = () => {
    clearTimeout(hint);
    clearTimeout(timer);
    if (!isIgnored) timer = setTimeout(giveUp, options.timeout * 1000);
  };
  const ignore = () => {
    isIgnored = true;
    alive();
  };
  const requestTimeoutMs = properties.get('raft.client.rpc.request.timeout');
  const result = work(client, alive, { requestTimeoutMs, alive, ignore });
  // When it is given up, what is outstanding fails as the client closes.
  result.catch(() => undefined);
  try {
    return await Promise.race([result, silence.promise]);
  } catch (error) {
    throw error instanceof GroupMismatchException ? await otherGroup(client, options) : error;
  } finally {
    clearTimeout(hint);
    clearTimeout(timer);
    await client.close();
  }
}
