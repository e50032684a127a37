import type { CallOptions } from '../client/request-types.js';
import type { Logger } from '../common/logger.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import type { StateMachine } from '../statemachine/types.js';
import type { Codec } from './codec.js';

/** The time and the random numbers of a command. They come from the log, so all servers agree. */
export interface CommandContext {
  /** The leader's clock when it accepted the command, in ms since 1970. It never goes back. */
  readonly now: number;
  /** The command's position in the log. It grows, with gaps. */
  readonly index: number;
  /** A number from 0 (inclusive) to 1 (exclusive). */
  readonly random: () => number;
  /** A version 4 UUID. */
  readonly uuid: () => string;
}

/** Functions that change the state in place. They are synchronous and deterministic. */
export type Commands<State> = Readonly<
  // biome-ignore lint/suspicious/noExplicitAny: each function declares its own input
  Record<string, (state: State, input: any, context: CommandContext) => unknown>
>;

/** Synchronous functions that read the state. Any change that they make is discarded. */
// biome-ignore lint/suspicious/noExplicitAny: each function declares its own input
export type Queries<State> = Readonly<Record<string, (state: State, input: any) => unknown>>;

/** Classes of errors, by a name that servers and clients share. */
export type ErrorClasses = Readonly<Record<string, abstract new (...args: never[]) => Error>>;

/** What a Standard Schema reports. */
export type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly (PropertyKey | { readonly key: PropertyKey })[] | undefined;
      }[];
    };

/** A validator that implements Standard Schema, as those of Zod, Valibot and ArkType do. */
export interface StandardSchema<Input = unknown, Output = unknown> {
  /** What libraries such as Zod and Valibot put on each schema. */
  readonly '~standard': {
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

/** The input that a command or query declares. */
export type InputOf<Handler> = Handler extends (...args: infer Args) => unknown
  ? Args extends readonly [] | readonly [unknown]
    ? undefined
    : Args[1]
  : never;

/** Schemas by the name of a command or query. Their output must fit its input. */
export type Schemas<Handlers> = {
  readonly [Name in keyof Handlers]?: StandardSchema<unknown, InputOf<Handlers[Name]>>;
};

/** The options of a call of a typed client. */
export interface TypedCallOptions extends CallOptions {
  /** Replaces the client's `timeoutMs` for this call. */
  readonly timeoutMs?: number;
}

/** The options of a query of a typed client. A command refuses `member` and `stale`. */
export interface TypedQueryOptions extends TypedCallOptions {
  /**
   * The id of the member that runs the query, such as `node.id` of the caller's own process. If
   * that member is down or does not serve, the group answers instead.
   */
  readonly member?: string;
  /**
   * Accepts the member's state as it is, without asking the leader. The result may lack
   * acknowledged commands, for as long as the member is cut off. Default: false.
   */
  readonly stale?: boolean;
}

/** A command or query as a client calls it. */
export type Call<Input, Result> = undefined extends Input
  ? (input?: Input, options?: TypedQueryOptions) => Promise<Result>
  : (input: Input, options?: TypedQueryOptions) => Promise<Result>;

/** What a caller passes: the input of the schema if there is one, or else that of the handler. */
export type CallInput<Handler, Schema> = [Schema] extends [StandardSchema<infer Input>]
  ? unknown extends Input
    ? InputOf<Handler>
    : Input
  : InputOf<Handler>;

/** The methods that a client has for these commands or queries. */
export type CallsOf<Handlers, Validators> = {
  readonly [Name in keyof Handlers as string extends Name ? never : Name]: Call<
    CallInput<Handlers[Name], Name extends keyof Validators ? Validators[Name] : undefined>,
    Handlers[Name] extends (...args: never[]) => infer Result ? Result : never
  >;
};

/** The argument of `defineStateMachine`. */
export interface StateMachineSpec<State, C, Q, Validators, OldState> {
  /** Creates the state of a new group: an object, an array, a Map or a Set of plain data. */
  readonly initial: () => State;
  /** The calls that change the state. Every member runs each, so they must be deterministic. */
  readonly commands: C;
  /** The calls that only read the state. They are not logged. */
  readonly queries?: Q;
  /** Validates inputs on the server. A command's input is validated before it is logged. */
  readonly schemas?: Validators;
  /** Errors of these classes reach the caller as instances of them, others as `CommandError`. */
  readonly errors?: ErrorClasses;
  /** From 1 (the default) to 65535. Add one when the state or a command's effect changes. */
  readonly version?: number;
  /** The definition of the version before, which runs the commands that were logged under it. */
  readonly previous?: StateMachineDefinition<OldState, unknown>;
  /** Converts the state of `previous`. It must be deterministic. */
  readonly migrate?: (state: OldState) => NoInfer<State>;
  /** Default: `jsonCodec`. */
  readonly codec?: Codec;
}

/** What `StateMachineDefinition.create` takes. The contexts of the test kit fit. */
export interface TypedMachineOptions {
  /** Where snapshots are written. Default: this machine's. */
  readonly fileSystem?: VirtualFileSystem;
  /** Gets the state machine's log lines. */
  readonly logger?: Logger;
}

/** The result of `defineStateMachine`: pass it to `startNode` and `connect`. */
export interface StateMachineDefinition<State = unknown, Calls = unknown> {
  /** The version of the state's shape. */
  readonly version: number;
  /** Returns the state of a new group. */
  readonly initial: () => State;
  /** Creates a state machine for `RaftServer`, the test kit or the simulator. */
  readonly create: (options?: TypedMachineOptions) => StateMachine;
  /** The message of a command or query, for `RaftClient`, the test kit or the simulator. */
  encode<Name extends keyof Calls & string>(
    name: Name,
    input?: Calls[Name] extends (input: infer Input) => unknown ? Input : never,
  ): Uint8Array;
  /** The result in the reply to such a message. Throws the error that it reports, if any. */
  readonly decode: (reply: Uint8Array | undefined) => unknown;
  /** Only for type inference; it has no value. */
  readonly calls?: Calls;
}
