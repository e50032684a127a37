/** What the translations of Ozone's commands have in common. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { Pairs } from '../../model/namespace.js';
import type { KeyValue } from '../../proto/gen/hdds_pb.js';
import type { OMRequest, OMResponseSchema, Type } from '../../proto/gen/om_pb.js';
import type { KeyArgs } from '../../proto/gen/om_types_pb.js';
import type { KeyRef, OmClient } from '../../rpc/api/om-api.js';
import type { Placement } from '../placement.js';
import { required, type Statuses } from '../refusals.js';
import type { OzoneSettings } from '../settings.js';
import type { StoppedNodes } from '../stopped-nodes.js';

export interface Call {
  /** Numbers its calls, so that a repeated command must make the same ones in the same order. */
  readonly om: OmClient;
  readonly placement: Pick<Placement, 'readPipelines' | 'replication' | 'check'>;
  readonly stoppedNodes: Pick<StoppedNodes, 'among'>;
  readonly settings: OzoneSettings;
  /** Who the client says it is. */
  readonly user: string;
  /** The node that serves the call. */
  readonly host: string;
}

/** Without a status, it is OK. */
export type Reply = Exclude<MessageInitShape<typeof OMResponseSchema>, { $typeName: string }>;

export interface Command {
  readonly statuses?: Statuses;
  /** It honours the conditions in `keyArgs`. Any other command is refused if it has some. */
  readonly isConditional?: true;
  run(request: OMRequest, call: Call): Promise<Reply>;
}

export type Commands = Readonly<Partial<Record<keyof typeof Type, Command>>>;

const MAX_PAGE_ITEMS = 1024;

/** Clients ask for the next page until one is empty, so a page may be shorter than they asked. */
export function pageLimit(wanted: number | bigint): number {
  return wanted > 0 ? Math.min(Number(wanted), MAX_PAGE_ITEMS) : MAX_PAGE_ITEMS;
}

export function keyArgsOf(request: { readonly keyArgs?: KeyArgs | undefined } | undefined) {
  const args = required(request?.keyArgs, 'keyArgs');
  const ref: KeyRef = { volume: args.volumeName, bucket: args.bucketName, key: args.keyName };
  return { args, ref };
}

export function pairsOf(list: readonly KeyValue[]): Pairs {
  return list.map(({ key, value }) => [key, value]);
}

export function keyValuesOf(pairs: Pairs = []): { key: string; value: string }[] {
  return pairs.map(([key, value]) => ({ key, value }));
}
