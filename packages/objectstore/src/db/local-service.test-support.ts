import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeRuntime } from 'kontiki';
import { fromErrorRecord } from '../model/errors.js';
import { upgradeNeeded } from '../rpc/api/upgrade.js';
import type { ServiceClient } from '../rpc/control/service.js';
import { Database } from './database.js';
import type { Query, ServiceDefinition } from './definition.js';
import { type AnyCommand, execute, findMethod, unknownMethod } from './executor.js';
import { RELEASE_LEVEL } from './levels.js';
import { storageOf } from './storage.js';

const throughJson = <Value>(value: Value): Value => JSON.parse(JSON.stringify(value));

/** Runs a service on a temporary database, without Raft or a network. `now` is its clock. */
export async function localService<C, Q>(
  definition: ServiceDefinition<C, Q>,
  now = Date.now,
  level = () => RELEASE_LEVEL,
) {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-service-'));
  const { name, formatVersion: version } = definition;
  const database = await Database.open({
    directory: join(folder, 'db'),
    format: { name, version },
    resident: definition.resident,
    storage: storageOf(),
    runtime: nodeRuntime(),
    onFailure: (error) => queueMicrotask(() => assertNoFailure(error)),
  });
  let index = 0;
  let applies: Promise<unknown> = Promise.resolve();

  async function call(method: string, sent: unknown, options?: { requestId?: string }) {
    const query = findMethod<Query<unknown, unknown>>(definition.queries, method);
    if (query !== undefined) {
      const args = query.parse(throughJson(sent));
      return throughJson(await database.read((reader) => query.run(reader, args)));
    }
    const command = findMethod<AnyCommand>(definition.commands, method);
    if (command === undefined) throw unknownMethod(name, method);
    const args = command.parse(throughJson(sent));
    const { since = 1 } = command;
    if (level() < (typeof since === 'number' ? since : since(args)))
      throw upgradeNeeded(name, method);
    const prepared = await command.prepare?.(args);
    const position = { term: 1, index: ++index };
    const requestId = options?.requestId ?? `call-${index}`;
    const logged = throughJson({
      version: level(),
      requestId,
      timeMs: now(),
      method,
      args,
      prepared,
    });
    const applied = applies.then(() => execute(database, command, logged, position));
    applies = applied;
    const outcome = throughJson(await applied);
    if ('error' in outcome) throw fromErrorRecord(outcome.error);
    return outcome.result;
  }

  return {
    database,
    call: call as ServiceClient<C & Q>['call'],
    async [Symbol.asyncDispose]() {
      await database.close();
      await rm(folder, { recursive: true });
    },
  };
}

function assertNoFailure(error: Error): never {
  throw error;
}
