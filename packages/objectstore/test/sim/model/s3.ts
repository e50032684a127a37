/** Predicts the reply to any S3 request. */
import { BUCKETS, createBucket, listBuckets } from './buckets.js';
import {
  adapted,
  bucketIn,
  type Call,
  type Handlers,
  type Plan,
  type Prediction,
  type Reply,
  refuse,
  type View,
} from './calls.js';
import { xml } from './formats.js';
import { LISTINGS } from './listings.js';
import { MULTIPART } from './multipart.js';
import { OBJECT_CHANGES } from './object-changes.js';
import { OBJECT_READS } from './object-reads.js';
import { OBJECT_WRITES } from './object-writes.js';
import { type Bucket, fits } from './state.js';

const HANDLERS: Handlers = {
  ...BUCKETS,
  ...LISTINGS,
  ...OBJECT_READS,
  ...OBJECT_WRITES,
  ...OBJECT_CHANGES,
  ...MULTIPART,
  Preflight(call) {
    const isAllowed = corsHeaders(call.found, call)?.['access-control-allow-origin'];
    return isAllowed ? { status: '200' } : refuse('403 AccessForbidden');
  },
};

/** Every reply of a bucket with CORS rules has these, also a refusal (S3-60). */
function corsHeaders(bucket: Bucket | undefined, { headers, method }: Call): Reply['headers'] {
  if (bucket?.settings.cors === undefined) return {};
  const { origin, 'access-control-request-method': asked = method } = headers;
  const vary = 'Origin, Access-Control-Request-Headers, Access-Control-Request-Method';
  const rule = bucket.settings.cors.find(
    (one) => origin !== undefined && fits(one.origin, origin) && one.methods.includes(asked),
  );
  if (rule === undefined) return { vary };
  return {
    vary,
    'access-control-allow-origin': rule.origin === '*' ? '*' : origin,
    'access-control-allow-credentials': rule.origin === '*' ? undefined : 'true',
    'access-control-allow-methods': rule.methods.join(', '),
    'access-control-max-age': rule.maxAgeSeconds,
  };
}

function callerIdentity({ principal }: Call): Reply {
  const user = principal?.user;
  const GetCallerIdentityResult = {
    Arn: `arn:aws:iam:::user/${user}`,
    UserId: user,
    Account: user,
  };
  const GetCallerIdentityResponse = { GetCallerIdentityResult, ResponseMetadata: {} };
  return { status: '200', body: xml({ GetCallerIdentityResponse }) };
}

function dispatch(call: Call, { first, second }: View, minPartBytes: number): Reply | Plan {
  if (call.operation === 'Sts') return callerIdentity(call);
  if (call.operation === 'ListBuckets') return listBuckets(call, second);
  if (call.operation === 'CreateBucket') return createBucket(call, first, second);
  const found = bucketIn(first, call.bucket);
  const expectedOwner = call.headers['x-amz-expected-bucket-owner'] ?? found.owner;
  if (expectedOwner !== found.owner) refuse('403 AccessDenied');
  return HANDLERS[call.operation]!({ ...call, found, second, minPartBytes });
}

export function predictS3(call: Call, minPartBytes: number): Prediction {
  return (view) => {
    const cors = corsHeaders(view.first.get(call.bucket), call);
    const result = adapted(
      () => dispatch(call, view, minPartBytes),
      (reply) => ({
        ...reply,
        // The reply to a HEAD has no document that could name the error.
        status: call.method === 'HEAD' ? reply.status.slice(0, 3) : reply.status,
        headers: { ...reply.headers, ...cors },
      }),
    );
    if (!('commit' in result)) return result;
    return {
      ...result,
      commit(change) {
        change.user = call.principal?.user;
        return result.commit(change);
      },
    };
  };
}
