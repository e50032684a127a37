import type { ComponentType } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { ConsoleInfo, SessionInfo } from '../src/api/common.js';
import { bearer, useResource } from './api.js';
import { Empty, IconButton, Loaded, Name } from './components/basics.js';
import { dialog, Overlays } from './components/dialog.js';
import { Icon, type IconName } from './components/icon.js';
import { Login, logIn, logOut } from './login.js';
import { GroupPage } from './raft/group.js';
import { GroupsPage } from './raft/groups.js';
import { TimelinePage } from './raft/timeline.js';
import { link, type May, type PageProps, route } from './router.js';
import { finishSignIn, isSigningIn } from './sign-in.js';
import { useShared } from './state.js';
import { AuditPage } from './store/audit.js';
import { BucketsPage } from './store/buckets.js';
import { FindingPage } from './store/finding.js';
import { InternalsPage } from './store/internals.js';
import { NodesPage } from './store/nodes.js';
import { BatchTray } from './store/objects/batches.js';
import { BrowserPage } from './store/objects/browser.js';
import { ObjectPage } from './store/objects/object.js';
import { UploadTray } from './store/objects/uploads.js';
import { OperationsPage } from './store/operations.js';
import { OverviewPage } from './store/overview.js';
import { SettingsPage } from './store/settings/page.js';
import { ChangesPage, SnapshotsPage } from './store/snapshots.js';
import { ExplainPage } from './store/users/explain.js';
import { UserGroupsPage, UsersPage } from './store/users/holders.js';
import { KeysPage } from './store/users/keys.js';
import { PoliciesPage } from './store/users/policies.js';

interface Section {
  readonly label: string;
  readonly icon: IconName;
  readonly isOffered?: (session: SessionInfo, may: May) => boolean;
  /** The navigation leads to the first one. */
  readonly pages: Readonly<Record<string, ComponentType<PageProps>>>;
}

const seesCluster = ({ permissions }: SessionInfo): boolean => permissions.viewCluster;

const SECTIONS: Record<ConsoleInfo['kind'], readonly Section[]> = {
  raft: [
    { label: 'Groups', icon: 'groups', pages: { groups: GroupsPage, group: GroupPage } },
    { label: 'Timeline', icon: 'clock', pages: { timeline: TimelinePage } },
  ],
  store: [
    {
      label: 'Overview',
      icon: 'pulse',
      isOffered: seesCluster,
      pages: { overview: OverviewPage, finding: FindingPage },
    },
    {
      label: 'Buckets',
      icon: 'bucket',
      pages: {
        buckets: BucketsPage,
        browse: BrowserPage,
        object: ObjectPage,
        settings: SettingsPage,
        snapshots: SnapshotsPage,
        changes: ChangesPage,
      },
    },
    { label: 'Nodes', icon: 'server', isOffered: seesCluster, pages: { nodes: NodesPage } },
    {
      label: 'Operations',
      icon: 'sliders',
      isOffered: seesCluster,
      pages: { operations: OperationsPage },
    },
    {
      label: 'Audit log',
      icon: 'clock',
      isOffered: ({ permissions }) => permissions.manageKeys,
      pages: { audit: AuditPage },
    },
    {
      label: 'Users',
      icon: 'user',
      isOffered: (_, may) => may('listUsers'),
      pages: { users: UsersPage },
    },
    {
      label: 'Groups',
      icon: 'groups',
      isOffered: (_, may) => may('listGroups'),
      pages: { groups: UserGroupsPage },
    },
    {
      label: 'Policies',
      icon: 'file',
      isOffered: (_, may) => may('listPolicies'),
      pages: { policies: PoliciesPage },
    },
    {
      label: 'Explain',
      icon: 'search',
      isOffered: (_, may) => may('explain'),
      pages: { explain: ExplainPage },
    },
    {
      label: 'Access keys',
      icon: 'key',
      isOffered: ({ permissions }, may) => permissions.manageKeys || may('listOwnAccounts'),
      pages: { keys: KeysPage },
    },
    {
      label: 'Internals',
      icon: 'groups',
      isOffered: seesCluster,
      pages: { internals: InternalsPage },
    },
  ],
};

/** Logs in with the token of a printed link, and takes it out of the address bar. */
function takeToken(): void {
  const token = new URLSearchParams(location.hash.slice(1)).get('token');
  if (location.hash.startsWith('#/') || token === null) return;
  history.replaceState(null, '', link(''));
  bearer.set('');
  void logIn({ token });
}
takeToken();
finishSignIn();
addEventListener('hashchange', takeToken);
for (const shared of [route, bearer]) shared.subscribe(() => dialog.set(undefined));

export function App() {
  const info = useResource<ConsoleInfo>('info');
  const token = useShared(bearer);
  const kind = useRef<ConsoleInfo['kind'] | undefined>(undefined);
  kind.current ??= info.data?.kind;
  const isWaiting = useShared(isSigningIn);
  if (kind.current === undefined || isWaiting)
    return (
      <main class="login">
        <Loaded resource={isWaiting ? {} : info}>{() => null}</Loaded>
      </main>
    );
  return token === '' ? <Login kind={kind.current} /> : <Session key={token} kind={kind.current} />;
}

function Session({ kind }: ConsoleInfo) {
  const resource = useResource<SessionInfo>('session');
  const session = useRef<SessionInfo | undefined>(undefined);
  session.current = resource.data ?? session.current;
  if (session.current !== undefined) return <Shell kind={kind} session={session.current} />;
  return (
    <main class="login">
      <Loaded resource={resource}>{() => null}</Loaded>
    </main>
  );
}

function Shell({ kind, session }: ConsoleInfo & { session: SessionInfo }) {
  const { page, params } = useShared(route);
  const { user, displayName = user, permissions, rights = [] } = session;
  const may: May = (right) => rights.includes(right);
  const sections = SECTIONS[kind].filter(({ isOffered }) => isOffered?.(session, may) ?? true);
  const firstPageOf = (section?: Section) => Object.keys(section?.pages ?? {})[0] ?? '';
  const name = page || firstPageOf(sections[0]);
  const active = sections.find(({ pages }) => Object.hasOwn(pages, name));
  const Page = active?.pages[name];
  const main = useRef<HTMLElement>(null);
  const place = `${name}?${params}`;
  // A new page takes the focus before it is shown, so that it cannot take it from a field later.
  useLayoutEffect(() => {
    main.current?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, [place]);
  return (
    <div class="shell">
      <aside class="sidebar">
        <a class="brand" href={link('')}>
          <img src="icon.svg" alt="" width="28" height="28" />
          Kontiki
        </a>
        <nav aria-label="Sections">
          {sections.map((section) => (
            <a
              key={section.label}
              href={link(firstPageOf(section))}
              aria-current={section === active ? 'page' : undefined}
            >
              <Icon name={section.icon} />
              {section.label}
            </a>
          ))}
        </nav>
        <div class="account">
          <Name
            text={displayName ?? (permissions.changeCluster ? 'Changes allowed' : 'Read-only')}
          />
          <IconButton icon="leave" label="Log out" onClick={() => void logOut()} />
        </div>
      </aside>
      <main ref={main} tabIndex={-1}>
        {Page ? (
          <Page key={place} params={params} permissions={permissions} user={user ?? ''} may={may} />
        ) : (
          <Empty icon="search" title="There is no such page" />
        )}
      </main>
      <div class="trays">
        <BatchTray />
        <UploadTray />
      </div>
      <Overlays />
    </div>
  );
}
