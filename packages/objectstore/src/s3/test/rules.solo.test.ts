/** The behaviour of the gateway, rule by rule, on one real store. */
import { after } from 'node:test';
import { describeAccess } from './rules/access.test-support.js';
import { describeBatches } from './rules/batches.test-support.js';
import { describeBodies } from './rules/bodies.test-support.js';
import { describeBrowsers } from './rules/browsers.test-support.js';
import { describeBuckets } from './rules/buckets.test-support.js';
import { describeDepartures } from './rules/departures.test-support.js';
import { describeEvents } from './rules/events.test-support.js';
import { describeExtensions, describeNewerChecksums } from './rules/extensions.test-support.js';
import { describeGateway } from './rules/gateway.test-support.js';
import { describeHttp } from './rules/http.test-support.js';
import { describeKms } from './rules/kms.test-support.js';
import { describeLinks } from './rules/links.test-support.js';
import { describeListing } from './rules/listing.test-support.js';
import { describeMultipart, MIN_PART_BYTES } from './rules/multipart.test-support.js';
import { describeObjects } from './rules/objects.test-support.js';
import { describeOmissions } from './rules/omissions.test-support.js';
import { describeProtection } from './rules/protection.test-support.js';
import { describeRaces } from './rules/races.test-support.js';
import { describeSignatures } from './rules/signatures.test-support.js';
import { describeSnapshots } from './rules/snapshots.test-support.js';
import { describeStrictness } from './rules/strictness.test-support.js';
import { describeVariants } from './rules/variants.test-support.js';
import { describeVersions } from './rules/versions.test-support.js';
import { describeWithdrawals } from './rules/withdrawals.test-support.js';
import { startTestStore } from './store.test-support.js';

const store = await startTestStore({
  minPartBytes: MIN_PART_BYTES,
  dayMs: 200,
  maintenanceIntervalMs: 100,
});
after(() => store.close());

describeHttp(store);
describeSignatures(store);
describeBodies(store);
describeBuckets(store);
describeObjects(store);
describeListing(store);
describeMultipart(store);
describeVersions(store);
describeBrowsers(store);
describeStrictness(store);
describeGateway(store);
describeAccess(store);
describeProtection(store);
describeKms(store);
describeOmissions(store);
describeEvents(store);
describeLinks(store);
describeSnapshots(store);
describeWithdrawals(store);
describeRaces(store);
describeDepartures(store);
describeBatches(store);
describeVariants(store);
describeExtensions(store);
describeNewerChecksums(store);
