import type { Logger } from 'kontiki';
import type { SimProcess } from 'kontiki/internal/simulator';
import { logEventOf } from '#src/common/log-events.js';
import type { Database } from '#src/db/database.js';
import { simulatedEngine } from '#src/db/engine/simulated-engine.test-support.js';
import type { InstanceEngine, StoredRows } from '#src/db/engine/types.js';
import type { CommandResult } from '#src/db/executor.js';
import { APPLIED } from '#src/db/positions.js';
import { DatabaseError } from '#src/db/records.js';
import type { CommandObserver } from '#src/db/state-machine.js';
import type { Platform } from '#src/node/platform.js';
import { type ServiceGroup, type StoreRuntime, transportOf } from '#src/rpc/transport.js';
import { commandsOf } from '../key-groups.js';
import { WEBHOOK } from '../model/events.js';
import type { DatabaseName } from '../observer.js';
import type { Run } from '../run.js';
import { hasBadSectors, isCrowded } from '../settings.js';
import { targetOf } from '../site/target.js';
import { webhookOf } from '../workload/protection.js';
import { modelWebhookOf } from '../workload/visitors/events.js';
import { checksumPlatformOf } from './checksum-threads.js';
import { mountAll } from './file-system.js';
import { s3PlatformOf } from './gateway.js';
import { hostPlatformOf } from './hosts.js';
import type { Machine } from './machine.js';
import { withWatchedReads } from './read-port.js';
import { threadPlatformOf } from './threads.js';
import { delayUpgrade } from './upgrade.js';

const DATABASE_PATH = /\/(om|scm|datanode)\/(?:db|index)$/;

/** The clock and the network of a node's process, or with no machine of a client's. */
export function runtimeOf(run: Run, process: SimProcess, machine?: Machine): StoreRuntime {
  const { clock, timers, random } = process;
  const transport = run.world.network.transport(process, machine && loggerOf(run, machine));
  return {
    ...{ clock, timers, random, transport },
    idRandom: { nextUint32: () => (run.repeatsIds ? 0 : random.nextUint32()) },
    observeCall(request, reply) {
      delayUpgrade(run, request, reply);
      run.observeCall(machine, request, reply);
    },
  };
}

/** That of a node also shows the invariants what its members and its datanode answer. */
function nodeRuntimeOf(run: Run, process: SimProcess, machine: Machine): StoreRuntime {
  const runtime = runtimeOf(run, process, machine);
  return {
    ...runtime,
    transport: withWatchedReads(run, machine, transportOf(runtime)),
    observeApply: (group, index) => run.emit((one) => one.onApply?.(machine, group, index)),
    observeCopies(paths) {
      for (const path of paths.filter((one) => !machine.copies.includes(one))) {
        machine.locate(path)[0].hasLostMetadata = false;
      }
      machine.copies = paths;
      machine.updateDatabases();
    },
    observeQuery: (group) => announceQuery(run, machine, group),
    observeMember: (group, peek) => run.emit((one) => one.onMember?.(machine, group, peek)),
  };
}

/** That of a gateway thread shows them the lookups that it answers by itself. */
function threadRuntimeOf(run: Run, process: SimProcess, machine: Machine): StoreRuntime {
  return {
    ...runtimeOf(run, process, machine),
    observeKeptLookup(request) {
      const group = { service: 'om', clusterId: request.clusterId ?? '' } as const;
      const answered = announceQuery(run, machine, group);
      return (reply) => run.emit((one) => one.onKeptLookup?.(machine, request, reply, answered));
    },
  };
}

function announceQuery(run: Run, machine: Machine, group: ServiceGroup): (index: number) => void {
  let answer: (index: number) => void = () => undefined;
  const answered = new Promise<number>((resolve) => {
    answer = resolve;
  });
  run.emit((observer) => observer.onQuery?.(machine, group, answered));
  return answer;
}

export function loggerOf(run: Run, machine: Machine): Logger {
  const isEnabled: Logger['isEnabled'] = (level) => level !== 'debug' && level !== 'trace';
  return {
    isEnabled,
    log(level, message, fields) {
      // Every start logs all settings.
      if (!isEnabled(level) || /^(\w+: )?raft\./.test(message)) return;
      run.note(level as 'info', `${machine.host}: ${message}`);
      const event = logEventOf(fields);
      run.emit((observer) => observer.onLog?.(machine, level, message, fields?.['error'], event));
    },
  };
}

/** The simulated engine, which shows the invariants each batch and the rows that are durable. */
function engineOf(run: Run, machine: Machine, process: SimProcess): InstanceEngine {
  const engine = simulatedEngine({
    compactionBytes: (isCrowded(run.scenario) ? 256 : 16) * 1024,
    readsPerSeek: 4,
    hasWitness: hasBadSectors(run.scenario),
  });
  const watch = (directory: string, rows: StoredRows): StoredRows => {
    if (machine.process !== process) return rows;
    run.emit((observer) => observer.onOpen?.(machine, directory, rows));
    const name = DATABASE_PATH.exec(directory)?.[1] as DatabaseName | undefined;
    if (name === undefined) return rows;
    machine.instances.set(directory, rows);
    machine.updateDatabases();
    const write = rows.write.bind(rows);
    rows.write = (batch) => {
      if (machine.databases.get(name)?.rows === rows) {
        run.emit((observer) => observer.onBatch?.(machine, name, batch));
      }
      return write(batch);
    };
    return rows;
  };
  return {
    salvage: engine.salvage,
    maxPendingChanges: run.scenario.maxPendingChanges,
    checkpointMs: () => run.scenario.checkpointMs ?? 1000,
    cacheBytes: run.scenario.isCold ? 0 : undefined,
    create: async (directory, fs) => watch(directory, await engine.create(directory, fs)),
    open: async (directory, fs) => watch(directory, await engine.open(directory, fs)),
  };
}

/** No observer can read such a database, and it applies no command. */
function hasFailed(database: Database): boolean {
  try {
    database.get(APPLIED, '');
    return false;
  } catch (error) {
    if (error instanceof DatabaseError) return true;
    throw error;
  }
}

function commandObserverOf(run: Run, machine: Machine): CommandObserver {
  return (service, entry, database) => {
    const waiting: ((outcome: CommandResult) => void)[] = [];
    for (const [command, outcomeIn] of hasFailed(database) ? [] : commandsOf(entry)) {
      run.emit((observer) => {
        const tell = observer.onCommand?.(machine, service, command, database);
        if (tell !== undefined) waiting.push((outcome) => tell(outcomeIn(outcome)));
      });
    }
    return (outcome) => run.guard(() => waiting.map((tell) => tell(outcome)));
  };
}

export function platformOf(run: Run, machine: Machine, process: SimProcess): Platform {
  const observeCommand = commandObserverOf(run, machine);
  const copyEngine = engineOf(run, machine, process);
  return {
    runtime: { ...nodeRuntimeOf(run, process, machine), observeCommand },
    fileSystem: mountAll(run, machine, process),
    copyEngine,
    hosts: run.scenario.hasHosts ? hostPlatformOf(run, machine, process, copyEngine) : undefined,
    processId: process.number,
    s3: s3PlatformOf(run, machine),
    threads: () =>
      threadPlatformOf(run, machine, process, (own) => threadRuntimeOf(run, own, machine)),
    checksums: checksumPlatformOf(run, machine, process),
    async postJson(request, signal) {
      const receiverOf: typeof modelWebhookOf =
        request.url === WEBHOOK.url ? modelWebhookOf : webhookOf;
      await receiverOf(run, process, machine)(request, signal);
      run.emit((observer) => observer.onDelivery?.(request.body));
    },
    openTarget: async () => targetOf(run).for(process),
    isOwnHost: async (host) => host === machine.host,
    async tryPort(host, port) {
      if (run.world.network.find(`${host}:${port}`)) throw new Error('address already in use');
    },
  };
}
