import { messageOf } from '../../common/errors.js';
import type { Runtime } from '../../common/runtime.js';
import type { RaftEngine } from '../../core/types.js';
import type { HistogramSnapshot } from '../../metrics/histogram.js';
import { stateMachineBodyOf } from '../../proto/wire/index.js';
import { EntryKind, type LogEntry } from '../../proto/wire/types.js';
import type { MemberDiagnostics } from '../../protocol/requests.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { RaftStorage } from '../../storage/types.js';
import type { IdentityGuard } from '../identity/identity-guard.js';
import type { KnownMembers } from '../reports/known-members.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import type { OperatorLog } from '../telemetry/operator-log.js';

/** What the functions of this file use of a division. */
export interface DiagnosticsDependencies {
  readonly fileSystem: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly operatorLog: Pick<OperatorLog, 'failures'>;
  readonly meter: Pick<DivisionMeter, 'group' | 'log' | 'logRegistry' | 'server' | 'sinceMs'>;
  readonly storage: Pick<RaftStorage, 'isHealthy' | 'rootDirectory'>;
  readonly engine: Pick<RaftEngine, 'currentTerm'>;
  readonly identity: Pick<IdentityGuard, 'notes'>;
  readonly stateMachine: Pick<
    StateMachine,
    'durableApi' | 'migrationFailure' | 'toStateMachineLogEntryString'
  >;
  nowMs(): number;
}

/** Collects diagnostics for troubleshooting tools. Ratis servers do not provide these. */
export async function diagnosticsOf(
  deps: DiagnosticsDependencies,
  failure: Error | undefined,
  stall: string | undefined,
  members: Pick<KnownMembers, 'notes' | 'verdict'> | undefined,
  readEntry: (index: number) => Promise<LogEntry | undefined>,
): Promise<MemberDiagnostics> {
  const { meter, runtime, storage, operatorLog, fileSystem } = deps;
  const notes: Record<string, string> = { ...deps.identity.notes, ...members?.notes };
  const { migrationFailure } = deps.stateMachine;
  if (migrationFailure !== undefined) notes['migration'] = migrationFailure;
  if (stall !== undefined) notes['stall'] = stall;
  if (failure !== undefined) notes['failure'] = messageOf(failure);
  for (const [peerId, reason] of operatorLog.failures) notes[`peer.${peerId}`] = reason;
  const values: Record<string, number> = {
    wallTimeMs: runtime.clock.wallTimeMs(),
    uptimeMs: deps.nowMs() - meter.sinceMs,
    term: deps.engine.currentTerm,
    logBytes: logBytesOf(deps),
    ...(members && { comparedIndex: members.verdict?.index ?? -1 }),
  };
  const { copyBytes, isShortOfSpace } = deps.stateMachine.durableApi ?? {};
  if (copyBytes !== undefined) values['copyBytes'] = copyBytes;
  if (isShortOfSpace === true) values['isShortOfSpace'] = 1;
  addTimer(values, 'write', meter.server.clientWriteRequest.snapshot());
  addTimer(values, 'read', meter.server.clientReadRequest.snapshot());
  addTimer(values, 'sync', meter.log.syncTime.snapshot());
  addTimer(values, 'flushed', meter.group.writeFlushTime.snapshot());
  addTimer(values, 'committed', meter.group.writeCommitTime.snapshot());
  addTimer(values, 'applied', meter.group.writeApplyTime.snapshot());
  try {
    // Make no more calls to a hung disk: each one blocks a thread.
    if (await storage.isHealthy()) {
      values['freeBytes'] = await fileSystem.freeBytes(storage.rootDirectory, true);
      for (const { memberId, index } of members?.verdict?.outcomes ?? []) {
        const entry = await readEntry(index);
        if (entry?.kind !== EntryKind.STATE_MACHINE) continue;
        const name = deps.stateMachine.toStateMachineLogEntryString?.(stateMachineBodyOf(entry));
        if (name !== undefined) notes[`command.${memberId}`] = name;
      }
    } else notes['disk'] = 'it does not answer, or has no raft-meta';
  } catch (error) {
    notes['disk'] = messageOf(error);
  }
  return { values, notes };
}

/** Count and sum let a reader compute rates and means between two samples. */
function addTimer(values: Record<string, number>, name: string, timer: HistogramSnapshot): void {
  values[`${name}.count`] = timer.count;
  values[`${name}.ms`] = timer.sum;
  values[`${name}.p99Ms`] = timer.percentile(0.99);
}

function logBytesOf({ meter }: DiagnosticsDependencies): number {
  let sum = 0;
  for (const sample of meter.logRegistry.snapshot()) {
    if (sample.name.endsWith('SizeInBytes') && 'value' in sample) sum += sample.value;
  }
  return sum;
}
