/**
 * The rules about connections and bytes once more, on gateway threads. All rules run there with
 * `KONTIKI_TEST_S3_THREADS=2 npm test -- s3/test/rules`.
 */
import { after } from 'node:test';
import { describeBodies } from './rules/bodies.test-support.js';
import { describeHttp } from './rules/http.test-support.js';
import { describeMultipart, MIN_PART_BYTES } from './rules/multipart.test-support.js';
import { startTestStore } from './store.test-support.js';

const store = await startTestStore({ minPartBytes: MIN_PART_BYTES }, 2);
after(() => store.close());

describeHttp(store);
describeBodies(store);
describeMultipart(store);
