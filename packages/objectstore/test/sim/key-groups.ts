/** Shows the observers each key of a group as a `commitKey` of its own, after the group itself. */
import type { CommandResult, LoggedCommand } from '#src/db/executor.js';
import { fromErrorRecord } from '#src/model/errors.js';
import type { CommitResult, KeyCommit } from '#src/rpc/api/om-api.js';
import type { ControlRequest } from '#src/rpc/control/control-protocol.js';

type Results = { readonly results: readonly CommitResult[] };

/** The keys of a call or a log entry. None unless it is a group. */
export function keysOf({ method, args }: Pick<ControlRequest, 'method' | 'args'>): KeyCommit[] {
  return method === 'commitKeys' ? (args as { keys: KeyCommit[] }).keys : [];
}

/** The id under which a request is logged. A key has that of its group. */
export const loggedIdOf = (requestId: string): string => requestId.replace(/#\d+$/, '');

function alone<Group extends ControlRequest | LoggedCommand>(group: Group, n: number): Group {
  const requestId = `${group.requestId}#${n}`;
  return { ...group, method: 'commitKey', requestId, args: keysOf(group)[n] };
}

export function callsOf(request: ControlRequest, reply: Promise<unknown>) {
  const ofKeys = keysOf(request).map((_, n) => {
    const own = reply.then((group) => {
      const result = (group as Results).results[n]!;
      if ('error' in result) throw fromErrorRecord(result.error);
      return result;
    });
    // The gateway gets the failure.
    own.catch(() => undefined);
    return [alone(request, n), own] as const;
  });
  return [[request, reply] as const, ...ofKeys];
}

/** Each command comes with the function that finds its outcome in that of the entry. */
export function commandsOf(logged: LoggedCommand) {
  const ofKeys = keysOf(logged).flatMap((key, n) => {
    const own = (outcome: CommandResult): CommandResult => {
      if ('error' in outcome) return outcome;
      const result = (outcome.result as Results).results[n]!;
      return 'error' in result ? result : { result };
    };
    return 'error' in key ? [] : [[alone(logged, n), own] as const];
  });
  return [[logged, (outcome: CommandResult) => outcome] as const, ...ofKeys];
}
