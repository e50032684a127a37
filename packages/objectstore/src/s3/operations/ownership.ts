/** Who owns the objects of a bucket. */
import { readXml } from '../body/transfer.js';
import { type BucketCall, refOf } from '../call.js';
import { invalidArgument, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { OWNERSHIP_CONTROLS, OWNERSHIPS } from '../xml/documents.js';
import { element, leaf, root } from '../xml/write.js';

export function ownershipOfHeader(text: string): (typeof OWNERSHIPS)[number] {
  const found = OWNERSHIPS.find((one) => one === text);
  if (found !== undefined) return found;
  throw invalidArgument('x-amz-object-ownership', `Use one of ${OWNERSHIPS.join(', ')}.`);
}

export function getOwnershipControls({ bucket }: BucketCall): Reply {
  if (bucket.objectOwnership === undefined) {
    throw new S3Error('OwnershipControlsNotFoundError', 'The bucket has no ownership controls.');
  }
  const rule = element('Rule', leaf('ObjectOwnership', bucket.objectOwnership));
  return { xml: root('OwnershipControls', rule) };
}

export async function putOwnershipControls(call: BucketCall): Promise<Reply> {
  const { Rule } = await readXml(call, OWNERSHIP_CONTROLS);
  const set = { objectOwnership: Rule.ObjectOwnership };
  await call.om.call('updateBucket', { ...refOf(call), set });
  return {};
}
