import { lazy, Suspense } from 'react';

// After an upgrade of the broker, a page that is still open can no longer load its other files.
const Outdated = () => <p className="muted">Reload the page to see the charts.</p>;
const HistoryPlots = lazy(() => import('../cluster/history-plots.tsx').catch(() => ({ default: Outdated })));

/** Plots the last hour of a group or a topic. */
export function LastHour(props: { readonly of: 'group' | 'topic'; readonly name: string }) {
  return (
    <div className="last-hour">
      <Suspense>
        <HistoryPlots {...props} />
      </Suspense>
    </div>
  );
}
