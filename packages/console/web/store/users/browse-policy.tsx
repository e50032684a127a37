/** MinIO's policy `readonly` cannot list a bucket, which surprises whoever hands it out. */
import { useState } from 'preact/hooks';
import type { Page } from '../../../src/api/store.js';
import type { PolicySummary } from '../../../src/api/users.js';
import { ApiError, request, toApiError, useResource } from '../../api.js';
import { Button, Name } from '../../components/basics.js';
import { send } from './lists.js';

const NAME = 'browse-and-read';
const ACTIONS = ['s3:GetBucketLocation', 's3:GetObject', 's3:ListAllMyBuckets', 's3:ListBucket'];
const POLICY = {
  Version: '2012-10-17',
  Statement: [{ Effect: 'Allow', Action: ACTIONS, Resource: ['arn:aws:s3:::*'] }],
};

/** Someone may have given the name to a policy that allows more. */
async function providePolicy(): Promise<void> {
  const { items } = await request<Page<PolicySummary>>('GET', 'store/policies', {
    query: { search: NAME },
  });
  if (!items.some(({ name }) => name === NAME)) {
    const text = JSON.stringify(POLICY, null, 2);
    return void (await send({ action: 'setPolicy', name: NAME, isNew: true, text }, 'Created'));
  }
  const { text } = await request<{ text: string }>('GET', 'store/policy', {
    query: { name: NAME },
  });
  if (JSON.stringify(JSON.parse(text)) === JSON.stringify(POLICY)) return;
  throw new ApiError(409, `The policy ${NAME} has another text. Read it before you choose it.`);
}

export function ReadonlyAdvice({ onReplaced }: { onReplaced(name: string): void }) {
  const [problem, setProblem] = useState('');
  const { data } = useResource<{ text: string }>('store/policy', { name: 'readonly' });
  // The built-in policy can be replaced.
  if (data?.text.includes('ListBucket')) return null;
  const replace = () =>
    providePolicy().then(
      () => onReplaced(NAME),
      (error) => setProblem(toApiError(error).message),
    );
  return (
    <>
      <p role="status">
        As at MinIO, <code>readonly</code> can download an object by its name, but cannot list a
        bucket. The policy <code>{NAME}</code> can do both, in all buckets.
      </p>
      <div class="chips">
        <Button label={`Use ${NAME} instead`} onClick={replace} />
      </div>
      {problem && (
        <p class="problem" role="alert">
          <Name text={problem} />
        </p>
      )}
    </>
  );
}
