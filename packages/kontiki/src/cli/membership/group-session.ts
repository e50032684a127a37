import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, Option } from 'commander';
import { RaftClient } from '../../client/index.js';
import { escaped } from '../../common/printable.js';
import {
  configurationOf,
  isAccessDenied,
  isServing,
  leaderOf,
  type Survey,
} from '../../inspect/survey.js';
import { createGroup } from '../../protocol/group.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import { peerText, type RaftPeer } from '../../protocol/peer.js';
import { CliError, lineOf } from '../cli-error.js';
import { loadConfiguration } from '../configuration.js';
import type { ConsoleIo } from '../console-io.js';
import { openSurveyor } from '../inspect/open-surveyor.js';
import {
  addCommonOptions,
  type CommonOptions,
  loggerOf,
  parseGroupId,
  secondsFrom,
  tlsOf,
} from '../options.js';

/** Options of the commands that administer a group. */
export interface GroupOptions extends CommonOptions {
  readonly raftGroup?: RaftGroupId;
  /** Seconds for the whole command. */
  readonly timeout: number;
}

export interface Members {
  readonly voters: readonly RaftPeer[];
  readonly listeners: readonly RaftPeer[];
}

/** A group at one moment. */
export interface GroupView extends Members {
  readonly survey: Survey;
  readonly leaderId: RaftPeerId | undefined;
  /** Whether a change of the members is in progress. */
  readonly isChanging: boolean;
  /** The members that replied and serve the group. */
  readonly running: ReadonlySet<RaftPeerId>;
}

const REPLY_SECONDS = 5;
const POLL_MS = 200;

export function addGroupOptions(command: Command, timeoutSeconds = 60): Command {
  command
    .addOption(
      new Option(
        '-g, --raftGroup <id>',
        'group name or UUID; not needed when the members serve one group',
      ).argParser(parseGroupId),
    )
    .addOption(
      new Option('--timeout <seconds>', 'give up after this long')
        .argParser(secondsFrom(1))
        .default(timeoutSeconds),
    );
  return addCommonOptions(command, 'client');
}

function failuresOf({ members }: Survey): string {
  const failures = members.flatMap(({ peer, reason }) => (reason ? `${peer.id} (${reason})` : []));
  return failures.length === 0 ? '' : `; no reply from ${failures.join(', ')}`;
}

/** One command's dealings with a group, which share one deadline. */
export class GroupSession {
  readonly signal: AbortSignal;
  readonly timeoutSeconds: number;
  readonly #options: GroupOptions;
  readonly #io: ConsoleIo;
  /** Grows, because the members that were given may be the ones that leave. */
  #known: readonly RaftPeer[];

  constructor(options: GroupOptions, io: ConsoleIo) {
    this.#options = options;
    this.#io = io;
    this.#known = options.peers;
    this.timeoutSeconds = options.timeout;
    this.signal = AbortSignal.timeout(options.timeout * 1000);
  }

  /** Asks every member once. Throws CliError if none knows the members. */
  async view(): Promise<GroupView> {
    const timeout = Math.min(REPLY_SECONDS, this.timeoutSeconds);
    const options = { ...this.#options, peers: this.#known, timeout };
    await using surveyor = await openSurveyor(options, this.#io);
    const survey = await surveyor.survey();
    const [current, old] = configurationOf(survey);
    if (current === undefined) {
      const advice = isAccessDenied(survey)
        ? "pass an administrator's certificate"
        : 'check --peers and --raftGroup, and that the servers run';
      throw new CliError(`no server names the members${failuresOf(survey)}; ${advice}`);
    }
    this.#known = survey.members.map(({ peer }) => peer);
    const running = survey.members.filter(({ info }) => isServing(info));
    return {
      ...current,
      survey,
      leaderId: leaderOf(survey)?.peer.id,
      isChanging: old !== undefined,
      running: new Set(running.map(({ peer }) => peer.id)),
    };
  }

  /** Waits until the group has a leader and no change is in progress. */
  async settledView(): Promise<GroupView> {
    for (let round = 0; ; round++) {
      const view = await this.view();
      if (view.leaderId !== undefined && !view.isChanging) return view;
      const reason =
        view.leaderId === undefined
          ? `the group has no leader${failuresOf(view.survey)}`
          : 'another change of the members is in progress';
      if (this.signal.aborted) throw new CliError(`${reason}; \`kontiki doctor\` says what to do`);
      if (round === 0) this.#io.err.write(escaped`waiting: ${reason}\n`);
      await sleep(POLL_MS);
    }
  }

  /** A client that can reach the members, and `others`. */
  client({ survey, leaderId }: GroupView, others: readonly RaftPeer[] = []): RaftClient {
    const options = this.#options;
    const logger = loggerOf(options, this.#io);
    const tls = tlsOf(options);
    const members = survey.members.map(({ peer }) => peer);
    const kept = members.filter(({ id }) => !others.some((other) => other.id === id));
    return RaftClient.create({
      group: createGroup(survey.groupId, [...kept, ...others]),
      properties: loadConfiguration(options, {}, this.#io, logger),
      logger,
      ...(leaderId === undefined ? {} : { leaderId }),
      ...(tls === undefined ? {} : { tls: { default: tls } }),
    });
  }

  /** Waits until a new server serves the group: a leader allows it less time than a start takes. */
  async waitForStart(view: GroupView, peer: RaftPeer): Promise<void> {
    await using direct = this.client(view, [peer]);
    // `--peers` may have another address of the server, such as a forwarded port.
    const isGiven = view.survey.members.some((member) => member.peer.id === peer.id);
    await using given = isGiven ? this.client(view) : undefined;
    let failure = 'no reply';
    for (let round = 0; !this.signal.aborted; round++) {
      const client = round % 2 === 0 ? (given ?? direct) : direct;
      let id: RaftPeerId;
      try {
        const api = client.groupManagement(peer.id);
        id = (await api.info(undefined, { signal: this.signal })).role.self.id;
      } catch (error) {
        if (!this.signal.aborted) failure = lineOf(error);
        if (round === 0) this.#io.err.write(escaped`waiting for ${peerText(peer)}: ${failure}\n`);
        await sleep(POLL_MS);
        continue;
      }
      if (id === peer.id) return;
      if (client === given) continue;
      throw new CliError(`the server at ${peer.address} has the id ${id}, not ${peer.id}`);
    }
    throw new CliError(
      `${peerText(peer)} does not serve the group (${failure}); start it with an empty directory ` +
        'and --join. Nothing was changed',
    );
  }
}

/** The member with this id or address. Throws CliError. */
export function memberNamed({ voters, listeners }: Members, name: string): RaftPeer {
  const all = [...voters, ...listeners];
  const found = all.find(({ id }) => id === name) ?? all.find(({ address }) => address === name);
  if (found !== undefined) return found;
  throw new CliError(
    `${name} is not a member; the members are ${all.map(({ id }) => id).join(', ')}`,
  );
}
