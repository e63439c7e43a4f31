/** The layout shared by all pages: navigation, the current route's page, and notifications. */
import { ActionIcon, useComputedColorScheme, useMantineColorScheme } from '@mantine/core';
import { lazy, Suspense, useEffect, useRef } from 'react';
import { signedInUser } from '../api/access.ts';
import { ClientsPage } from '../clients/clients-page.tsx';
import { FindingsBanner, FindingsContext, FindingsDot, useLoadedFindings } from '../findings/application-findings.tsx';
import { FindingsPage } from '../findings/findings-page.tsx';
import { GroupPage } from '../groups/group-page.tsx';
import { GroupsPage } from '../groups/groups-page.tsx';
import { Failure } from '../parts/failure.tsx';
import { VisibleText } from '../parts/visible-text.tsx';
import { QueuePage } from '../queues/queue-page.tsx';
import { QueuesPage } from '../queues/queues-page.tsx';
import { SchemasPage } from '../schemas/schemas-page.tsx';
import { SubjectPage } from '../schemas/subject-page.tsx';
import { TopicPage } from '../topic/topic-page.tsx';
import { TopicsPage } from '../topics/topics-page.tsx';
import { Alarm, HealthContext, useLoadedHealth } from './health.tsx';
import { darkIcon, lightIcon, logo } from './icons.tsx';
import { onPageKey } from './keyboard.ts';
import { href, usePlace } from './navigation.ts';
import { Notices } from './notices.tsx';
import { useLoaded } from './use-loaded.ts';

const SECTIONS = {
  topics: 'Topics',
  groups: 'Groups',
  queues: 'Queues',
  schemas: 'Schemas',
  findings: 'Findings',
  clients: 'Clients',
  cluster: 'Cluster',
  access: 'Access',
} as const;

/**
 * These pages are loaded lazily. Loading can fail after a broker upgrade, because the names of the JavaScript chunks
 * change.
 */
const ClusterPage = lazy(() => import('../cluster/cluster-page.tsx').catch(() => ({ default: OldPage })));
const AccessPage = lazy(() => import('../access/access-page.tsx').catch(() => ({ default: OldPage })));

function OldPage() {
  const failure = new Error('This page could not be loaded. The broker may have been upgraded.');
  return <Failure failure={failure} retry={() => location.reload()} />;
}

export function Shell() {
  return (
    <FindingsContext.Provider value={useLoadedFindings()}>
      <Layout />
    </FindingsContext.Provider>
  );
}

function Layout() {
  const { path } = usePlace();
  const [section = 'topics', name] = path;
  const health = useLoadedHealth(section === 'cluster');
  const main = useRef<HTMLElement>(null);
  useEffect(() => {
    addEventListener('keydown', onPageKey);
    return () => removeEventListener('keydown', onPageKey);
  }, []);
  return (
    <div className="shell">
      <button type="button" className="skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <header className="top">
        <a className="brand" href={href([])} aria-label="Samsa">
          {logo}
          <span className="brand-name">Samsa</span>
        </a>
        <nav aria-label="Pages">
          {Object.entries(SECTIONS).map(([each, title]) => (
            <a key={each} href={href([each])} aria-current={each === section ? 'page' : undefined}>
              {title}
              {each === 'findings' && <FindingsDot />}
            </a>
          ))}
        </nav>
        <SignedIn />
        <ColorSchemeSwitch />
      </header>
      <main ref={main} tabIndex={-1}>
        <HealthContext.Provider value={health}>
          {section !== 'cluster' && <Alarm />}
          {section === 'topics' && name === undefined && <FindingsBanner />}
          <Page section={section} name={name} tab={path[2]} />
        </HealthContext.Provider>
      </main>
      <Notices />
    </div>
  );
}

interface PageProps {
  readonly section: string;
  readonly name: string | undefined;
  readonly tab: string | undefined;
}

function Page({ section, name, tab }: PageProps) {
  if (section === 'groups') return name === undefined ? <GroupsPage /> : <GroupPage key={name} name={name} />;
  if (section === 'queues') return name === undefined ? <QueuesPage /> : <QueuePage key={name} name={name} />;
  if (section === 'schemas') return name === undefined ? <SchemasPage /> : <SubjectPage key={name} name={name} />;
  if (section === 'findings') return <FindingsPage />;
  if (section === 'clients') return <ClientsPage tab={name} />;
  if (section === 'cluster' || section === 'access') {
    return (
      <Suspense key={section} fallback={null}>
        {section === 'cluster' ? <ClusterPage /> : <AccessPage />}
      </Suspense>
    );
  }
  return name === undefined ? <TopicsPage /> : <TopicPage key={name} name={name} tab={tab} />;
}

function SignedIn() {
  const { data: name } = useLoaded('signed in', signedInUser);
  if (name === undefined) return null;
  return (
    <span className="signed-in muted" title={`Signed in as ${name}`}>
      Signed in as <VisibleText text={name} />
    </span>
  );
}

function ColorSchemeSwitch() {
  const { setColorScheme } = useMantineColorScheme();
  const other = useComputedColorScheme('light') === 'dark' ? 'light' : 'dark';
  return (
    <ActionIcon onClick={() => setColorScheme(other)} aria-label={`Switch to ${other} mode`} size="lg">
      {other === 'dark' ? darkIcon : lightIcon}
    </ActionIcon>
  );
}
