import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { RaftEngine } from '../../core/types.js';
import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import {
  type DigestVerdict,
  type MemberCode,
  type MemberReport,
  nextSerial,
  type OutcomeDifference,
} from '../../protocol/member-report.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { CodeInfo, StateMachine } from '../../statemachine/types.js';
import { writeMemberReports } from '../../storage/meta/member-reports-file.js';
import type { RaftStorage } from '../../storage/types.js';
import { CodeTable } from './code-table.js';
import type { RoundResult } from './digest-rounds.js';
import {
  differencesOf,
  findingsOf,
  isLaterVerdict,
  type OutcomeVotes,
  type Versions,
} from './verdict.js';

/** What `KnownMembers` uses of its division. */
export interface KnownMembersDependencies {
  readonly selfId: RaftPeerId;
  readonly fileSystem: VirtualFileSystem;
  readonly logger: Logger;
  readonly stateMachine: StateMachine;
  readonly storage: Pick<RaftStorage, 'currentDirectory'>;
  readonly engine: Pick<RaftEngine, 'configuration'>;
}

/** The version of a typed state machine, read from its label. NaN for other code. */
const versionOf = (code: CodeInfo | undefined): number =>
  Number(/^version (\d+)/.exec(code?.label ?? '')?.[1]);

/** What this member knows of the code and the state of all members. It survives a restart. */
export class KnownMembers {
  verdict: DigestVerdict | undefined;
  readonly #deps: KnownMembersDependencies;
  readonly #codes: CodeTable;
  #configuration: RaftConfiguration;
  #saving: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(deps: KnownMembersDependencies, stored: MemberReport | undefined) {
    this.#deps = deps;
    this.#configuration = deps.engine.configuration;
    this.#codes = new CodeTable(deps.selfId, deps.stateMachine.codeInfo);
    this.#codes.merge(stored?.codes ?? [], this.#memberIds);
    this.verdict = stored?.verdict;
    if (stored !== undefined) this.#save();
    this.#logDifferences();
  }

  get codes(): Pick<CodeTable, 'entries' | 'hash' | 'peers' | 'retraction'> {
    if (this.#configuration !== this.#deps.engine.configuration) this.mergeCodes([]);
    return this.#codes;
  }

  /** The members whose state differs. One that is alone differs from nobody. */
  get differences(): Pick<DigestVerdict, 'outvoted' | 'disputed'> {
    const ids = this.#memberIds;
    const among = (named: RaftPeerId[] = []): RaftPeerId[] =>
      named.filter((id) => ids.length > 1 && ids.includes(id));
    return { outvoted: among(this.verdict?.outvoted), disputed: among(this.verdict?.disputed) };
  }

  /**
   * While no state has a majority: the member that led when that was found. Clients have seen its
   * state, so the other members of the dispute serve none.
   */
  get servingId(): RaftPeerId | undefined {
    const id = this.verdict?.servingId ?? '';
    return id !== '' && this.differences.disputed.includes(id) ? id : undefined;
  }

  /** Set if it was the outcome of a command that has shown this member to differ. */
  outcomeOf(id: RaftPeerId): OutcomeDifference | undefined {
    return this.verdict?.outcomes.find(({ memberId }) => memberId === id);
  }

  /** For the diagnostics, which `status` and `doctor` read. */
  get notes(): Record<string, string> {
    const { outvoted, disputed } = this.differences;
    const reported = this.codes.entries.filter(({ label }) => label !== '');
    return Object.fromEntries([
      ...reported.map(({ memberId, label }) => [`runs.${memberId}`, label]),
      ...outvoted.map((id) => [`state.${id}`, 'outvoted']),
      ...disputed.map((id) => [`state.${id}`, 'disputed']),
      ...(this.servingId === undefined ? [] : [['serving', this.servingId]]),
      ...this.#findings.outcomes.map(({ memberId, index }) => [`outcome.${memberId}`, `${index}`]),
    ]);
  }

  merge({ codes, verdict }: MemberReport): void {
    if (codes.length > 0) this.mergeCodes(codes);
    if (verdict !== undefined && isLaterVerdict(verdict, this.verdict)) this.#setVerdict(verdict);
  }

  mergeCodes(entries: readonly MemberCode[]): void {
    const { hash } = this.#codes;
    this.#configuration = this.#deps.engine.configuration;
    this.#codes.merge(entries, this.#memberIds);
    if (this.#codes.hash !== hash) this.#save();
  }

  judge({ index, digests: all }: RoundResult): void {
    const digests = new Map(all);
    for (const { memberId, index: differingIndex } of this.#findings.outcomes) {
      // It must not help another member with its wrong code to outvote the leader.
      const isAgainstLeader =
        this.differences.outvoted.includes(memberId) &&
        all.get(memberId) !== all.get(this.#deps.selfId);
      // A digest from before the entry at which it differs must not clear it.
      if (isAgainstLeader || index < differingIndex) digests.delete(memberId);
    }
    if (digests.size < 2) return;
    const before = this.differences;
    const { outvoted, disputed } = differencesOf(digests, this.#voterIds, before, this.#versions);
    const outcomes = this.#findings.outcomes.filter(({ memberId }) =>
      [...outvoted, ...disputed].includes(memberId),
    );
    this.#decide(index, { outvoted, disputed, outcomes });
  }

  judgeOutcomes(votes: OutcomeVotes): void {
    const before = this.#findings;
    const members = this.#memberIds;
    const ofMembers = votes.votes.filter(({ memberId }) => members.includes(memberId));
    const counted = { ...votes, votes: ofMembers };
    const findings = findingsOf(counted, this.#voterIds, before, this.#versions);
    if (JSON.stringify(findings) !== JSON.stringify(before)) this.#decide(votes.index, findings);
  }

  /** Adds an outcome to the verdict on a member, unless it has one. */
  addOutcome(outcome: OutcomeDifference): void {
    if (this.outcomeOf(outcome.memberId) !== undefined) return;
    const before = this.#findings;
    this.#decide(outcome.index, { ...before, outcomes: [...before.outcomes, outcome] });
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#saving;
  }

  get #memberIds(): RaftPeerId[] {
    return allPeers(this.#deps.engine.configuration).map(({ id }) => id);
  }

  get #voterIds(): RaftPeerId[] {
    return this.#deps.engine.configuration.cur.voters.map(({ id }) => id);
  }

  get #versions(): Versions {
    const { selfId: leaderId, stateMachine } = this.#deps;
    const newerIds = [...this.codes.peers]
      .filter(([, code]) => versionOf(code) > versionOf(stateMachine.codeInfo))
      .map(([id]) => id);
    return { leaderId, newerIds };
  }

  get #findings(): Omit<DigestVerdict, 'index' | 'serial'> {
    const { outvoted, disputed } = this.differences;
    const outcomes = (this.verdict?.outcomes ?? [])
      .filter(({ memberId }) => outvoted.includes(memberId) || disputed.includes(memberId))
      .map(({ memberId, index, hasLed }) => ({ memberId, index, hasLed }));
    return { outvoted, disputed, outcomes };
  }

  #decide(index: number, findings: Omit<DigestVerdict, 'index' | 'serial'>): void {
    const serial = nextSerial(this.verdict?.serial ?? 0);
    const isDisputed = (id: RaftPeerId | undefined) => findings.disputed.includes(id ?? '');
    const servingId = [this.servingId, this.#deps.selfId].find(isDisputed) ?? '';
    // After a recovery from an older log, the last verdict may have a higher index.
    const latest = Math.max(index, this.verdict?.index ?? index);
    this.#setVerdict({ index: latest, serial, ...findings, servingId });
  }

  #setVerdict(verdict: DigestVerdict): void {
    const summary = (): string => JSON.stringify([this.#findings, this.servingId]);
    const before = summary();
    this.verdict = verdict;
    if (summary() === before) return;
    this.#save();
    if (!this.#logDifferences())
      this.#deps.logger.log('info', 'the states of the members agree again');
  }

  /** Returns whether there are any. */
  #logDifferences(): boolean {
    const { outvoted, disputed } = this.differences;
    const lines = outvoted.map((id) => {
      const index = this.outcomeOf(id)?.index;
      const since = index === undefined ? '' : `: entry ${index} had another outcome there`;
      return `the state of ${id} differs from that of the majority${since}`;
    });
    if (disputed.length > 0)
      lines.push(`the states of ${disputed.join(', ')} differ, and none has a majority`);
    for (const line of lines)
      this.#deps.logger.log('error', `${line}. \`kontiki doctor\` says what to do`);
    return lines.length > 0;
  }

  #save(): void {
    if (this.#isClosed) return;
    const { fileSystem, logger, storage } = this.#deps;
    const report = { codes: this.#codes.entries, verdict: this.verdict };
    this.#saving = this.#saving
      .then(() => writeMemberReports(fileSystem, storage.currentDirectory, report, logger))
      .catch((error) =>
        logger.log('warn', `cannot save the members' reports: ${messageOf(error)}`),
      );
  }
}
