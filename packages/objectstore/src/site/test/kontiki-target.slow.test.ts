import { ROOT } from '../../minio/test/content.test-support.js';
import { startObjectStore } from '../../node/embedded.js';
import { checkService } from './service-checks.test-support.js';

checkService('a second Kontiki', true, async () => {
  const { endpoint, close } = await startObjectStore({ accessKey: ROOT, buckets: ['plain'] });
  return { endpoint, credentials: ROOT, region: 'us-east-1', [Symbol.asyncDispose]: close };
});
