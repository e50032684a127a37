/** Finds out what each identity may do, by trying it. That changes the buckets. */
import assert from 'node:assert/strict';
import { outcome } from '../../../s3/test/http-client.test-support.js';
import { KEY_IDS } from './access-steps.test-support.js';
import { BUCKETS } from './object-steps.test-support.js';
import { ANYONE, senderAt } from './requests.test-support.js';

const TAGS = '<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>';

/** Such as `alice get plain/probe`. */
export async function rightsAt(endpoint: string): Promise<Set<string>> {
  const rights = new Set<string>();
  const asRoot = senderAt(endpoint);
  for (const id of [ANYONE, ...KEY_IDS]) {
    const send = senderAt(endpoint, id);
    const attempt = async (what: string, line: string, body?: string): Promise<void> => {
      const reply = outcome(await send(line, body));
      if (/^(2|404 NoSuchBucketPolicy)/.test(reply)) rights.add(`${id} ${what}`);
      else assert.match(reply, /^403/, `${id} ${what} at ${endpoint}: ${reply}`);
    };
    for (const bucket of BUCKETS) {
      await attempt(`list ${bucket}`, `GET /${bucket}?list-type=2&prefix=none`);
      await attempt(`list-versions ${bucket}`, `GET /${bucket}?versions&prefix=none`);
      await attempt(`get-policy ${bucket}`, `GET /${bucket}?policy`);
      await attempt(`tag-bucket ${bucket}`, `PUT /${bucket}?tagging`, TAGS);
      for (const path of [`${bucket}/probe`, `${bucket}/in/probe`]) {
        const upload = await asRoot(`PUT /${path}`, 'x', { 'x-amz-acl': 'public-read' });
        assert.equal(outcome(upload), '200');
        const version = `/${path}?versionId=${upload.headers['x-amz-version-id'] ?? 'null'}`;
        await attempt(`get ${path}`, `HEAD /${path}`);
        await attempt(`get-version ${path}`, `HEAD ${version}`);
        await attempt(`get-tags ${path}`, `GET /${path}?tagging`);
        await attempt(`tag ${path}`, `PUT /${path}?tagging`, TAGS);
        await attempt(`put ${path}`, `PUT /${path}`, 'y');
        await attempt(`get-own ${path}`, `HEAD /${path}`);
        await attempt(`delete ${path}`, `DELETE /${path}`);
        if (bucket !== 'locked') await attempt(`delete-version ${path}`, `DELETE ${version}`);
      }
    }
  }
  return rights;
}
