import { InvalidArgumentError } from '../common/errors.js';
import { suggestionFor } from '../common/option-checks.js';
import { StateVersionError } from './errors.js';
import { TypedStateMachine } from './machine.js';
import { encodeRequest, ReplyStatus, replyValueOf, requestHead } from './messages.js';
import { type AnySpec, compile, PROGRAM, type Program } from './program.js';
import { errorOf } from './thrown.js';
import type {
  CallsOf,
  Commands,
  Queries,
  Schemas,
  StateMachineDefinition,
  StateMachineSpec,
} from './types.js';

/** The result in a reply. Throws the error that the reply reports. */
export function decodeReply(program: Program, reply: Uint8Array | undefined): unknown {
  const status = reply?.[0];
  if (reply !== undefined && status === ReplyStatus.RESULT)
    return replyValueOf(reply, program.codec);
  if (reply !== undefined && status === ReplyStatus.ERROR) {
    throw errorOf(replyValueOf(reply, program.codec), program.errors);
  }
  if (needsMigration(reply)) {
    throw new StateVersionError(`the state is not migrated to version ${program.version} yet`);
  }
  throw new InvalidArgumentError(
    'the reply is not from a typed state machine: check the address and the group',
  );
}

/** Whether a query was refused because the state has an older version than its caller. */
export function needsMigration(reply: Uint8Array | undefined): boolean {
  return reply?.length === 1 && reply[0] === ReplyStatus.NEEDS_MIGRATION;
}

/**
 * Defines a replicated state machine: its state, the commands that change it and the queries that
 * read it. Run it with `startNode` or `kontiki server`, and call it through `connect`. A command
 * that throws leaves the state as it was, and its caller gets the error.
 *
 * Throws InvalidArgumentError for an invalid definition.
 */
export function defineStateMachine<
  State extends object,
  C extends Commands<State>,
  Q extends Queries<State>,
  Validators extends Schemas<C & Q>,
  OldState,
>(
  spec: StateMachineSpec<State, C, Q, Validators, OldState>,
): StateMachineDefinition<State, CallsOf<C, Validators> & CallsOf<Q, Validators>> {
  const program = compile(spec as AnySpec);
  return definitionOf(program, {
    initial: spec.initial,
    create: (options = {}) => new TypedStateMachine(program, options),
  });
}

/** Adds what does not depend on where the state is kept. */
export function definitionOf<State, Calls>(
  program: Program,
  own: Pick<StateMachineDefinition<State>, 'initial' | 'create'>,
): StateMachineDefinition<State, Calls> {
  const { version, handlers, codec } = program;
  const definition: StateMachineDefinition<State, Calls> = {
    version,
    ...own,
    encode: (name, input) => {
      if (handlers.has(name)) return encodeRequest(requestHead(version, name), input, codec);
      const suggestion = suggestionFor(String(name), [...handlers.keys()]);
      throw new InvalidArgumentError(`there is no command or query "${name}"; ${suggestion}`);
    },
    decode: (reply) => decodeReply(program, reply),
  };
  return Object.freeze(Object.defineProperty(definition, PROGRAM, { value: program }));
}
