import { isFieldSet } from '@bufbuild/protobuf';
import { type KeyArgs, KeyArgsSchema } from '../../proto/gen/om_types_pb.js';
import type { Conditions } from '../../rpc/api/om-api.js';
import { withoutQuotes } from './key-messages.js';

export const IF_ABSENT: Conditions = { ifNoneMatch: ['*'] };

/** A generation is the `updateID` of a key; 0 asks that there is no such key. */
export function conditionsOf(args: KeyArgs): Conditions | undefined {
  const { expectedDataGeneration, expectedETag } = KeyArgsSchema.field;
  const byEtag = isFieldSet(args, expectedETag) && { ifMatch: [withoutQuotes(args.expectedETag)] };
  if (!isFieldSet(args, expectedDataGeneration)) return byEtag || undefined;
  const ifObjectId = Number(args.expectedDataGeneration);
  return { ...byEtag, ...(ifObjectId === 0 ? IF_ABSENT : { ifObjectId }) };
}
