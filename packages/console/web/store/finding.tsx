/** The manual's entry for a finding. The node serves it, so it needs no network. */
import type { FindingHelp } from '../../src/api/store.js';
import { useResource } from '../api.js';
import { Card, Header, Loaded, Prose } from '../components/basics.js';
import { link, type PageProps } from '../router.js';

export function FindingPage({ params }: PageProps) {
  const code = params.get('code') ?? '';
  const resource = useResource<FindingHelp>('store/finding', { code });
  return (
    <>
      <Header title={code} above={<a href={link('overview')}>Overview</a>} />
      <Loaded resource={resource}>
        {({ meaning, remedy }) => (
          <>
            <Card title="What it means">
              <p class="line">
                <Prose text={meaning} />
              </p>
            </Card>
            <Card title="What to do">
              <div class="body">
                <p>
                  <Prose text={remedy} />
                </p>
                <p class="detail">
                  The manual has the steps: begin at docs/objectstore/findings.md#
                  {code.toLowerCase()}.
                </p>
              </div>
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}
