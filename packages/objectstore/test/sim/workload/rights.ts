/** A right that was taken away allows no further write, whatever a gateway remembers (O-36). */
import { S3_VOLUME } from '#src/model/namespace.js';
import type { Operation, OperationContext } from './operations.js';

/** The objects are empty, so that they can stay for good without holding space. */
const EMPTY = Buffer.alloc(0);

function putWithoutRight({ run, random, client, gateway }: OperationContext): Promise<unknown> {
  const { om } = client.cluster;
  const name = `guarded-${random.below(1e9)}`;
  const ref = { volume: S3_VOLUME, bucket: name };
  const key = { id: name, secret: 'of-one-bucket', user: name };
  const own = gateway.withKey(key);
  const denial = { Effect: 'Deny', Principal: '*', Action: 's3:PutObject' };
  const Statement = [{ ...denial, Resource: `arn:aws:s3:::${name}/*` }];
  const policy = JSON.stringify({ Version: '2012-10-17', Statement });
  const startedMs = run.nowMs;
  const isRevoked = random.chance(50);
  return run.history.call(gateway.name, [], async () => {
    await om.call('createAccessKey', { key });
    await om.call('createBucket', { ...ref, owner: name, layout: 'flat' });
    await own.put(`${name}/before`, EMPTY);
    if (isRevoked) await om.call('revokeAccessKey', { id: name });
    else await om.call('updateBucket', { ...ref, set: { policy } });
    const expected = isRevoked ? 'InvalidAccessKeyId' : 'AccessDenied';
    const isStored = await own.putUnless(`${name}/after`, EMPTY, expected);
    const isExcused = run.tolerance.mayBeUndone({ startedMs, endedMs: run.nowMs });
    if (!isStored) run.reach('write refused after the loss of its right');
    else if (!isExcused) run.fail('access', `${name} writes without the right`);
    return undefined;
  });
}

export const RIGHTS_OPERATIONS: readonly Operation[] = [
  { name: 'put without the right', weight: 4, run: putWithoutRight },
];
