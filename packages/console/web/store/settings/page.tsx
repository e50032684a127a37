import type { BucketSettings } from '../../../src/api/settings.js';
import { useResource } from '../../api.js';
import { Header, Loaded } from '../../components/basics.js';
import type { PageProps } from '../../router.js';
import { Crumbs } from '../objects/object-actions.js';
import { AclCard, BlockCard, PolicyCard } from './access.js';
import { CorsCard } from './cors.js';
import { EventsCard } from './events.js';
import { LifecycleCard } from './lifecycle.js';
import { EncryptionCard, LockCard, VersioningCard } from './protection.js';
import { QuotaCard } from './quota.js';
import { RedundancyCard } from './redundancy.js';
import { TagsCard } from './tags.js';

export function SettingsPage({ params }: PageProps) {
  const bucket = params.get('bucket') ?? '';
  const resource = useResource<BucketSettings>('store/settings', { bucket });
  return (
    <>
      <Header title="Settings" above={<Crumbs bucket={bucket} prefix="" />} />
      <Loaded resource={resource}>
        {({
          policy,
          acl,
          publicAccessBlock,
          versioning,
          lifecycle,
          lock,
          encryption,
          quota,
          redundancy,
          cors,
          events,
          tags,
        }) => (
          <>
            <PolicyCard bucket={bucket} setting={policy} />
            <div class="columns">
              <AclCard bucket={bucket} setting={acl} />
              <BlockCard bucket={bucket} setting={publicAccessBlock} />
            </div>
            <div class="columns">
              <VersioningCard
                bucket={bucket}
                setting={versioning}
                isLocked={Boolean(lock?.value)}
              />
              <LockCard
                bucket={bucket}
                setting={lock}
                isVersioned={versioning === null || versioning.value === 'enabled'}
              />
            </div>
            <div class="columns">
              <EncryptionCard bucket={bucket} setting={encryption} />
              <QuotaCard bucket={bucket} setting={quota} />
            </div>
            <div class="columns">
              {redundancy !== undefined && <RedundancyCard bucket={bucket} setting={redundancy} />}
              {tags !== undefined && <TagsCard bucket={bucket} setting={tags} />}
            </div>
            <LifecycleCard bucket={bucket} setting={lifecycle} />
            {cors !== undefined && <CorsCard bucket={bucket} setting={cors} />}
            {events !== undefined && <EventsCard bucket={bucket} setting={events} />}
          </>
        )}
      </Loaded>
    </>
  );
}
