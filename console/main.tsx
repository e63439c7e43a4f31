import { MantineProvider } from '@mantine/core';
import { createRoot } from 'react-dom/client';
import { Shell } from './app/shell.tsx';
import { theme } from './app/theme.ts';
import 'uplot/dist/uPlot.min.css';
import './app/mantine.css';
import './app/tokens.css';
import './app/shell.css';
import './parts/parts.css';
import './clients/clients.css';
import './cluster/cluster.css';
import './findings/findings.css';
import './groups/groups.css';
import './queues/queues.css';
import './schemas/schemas.css';
import './topic/topic.css';
import './topics/topics.css';

// Mantine's CSS variables are defined in our style sheets instead of being injected, because the strict
// Content-Security-Policy forbids `<style>` elements.
createRoot(document.getElementById('console')!).render(
  <MantineProvider theme={theme} defaultColorScheme="auto" withCssVariables={false} withGlobalClasses={false}>
    <Shell />
  </MantineProvider>,
);
