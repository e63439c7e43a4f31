import { nameOf, termsOf } from '../libraries.ts';
import { type Detection, type Detector, found, type IncidentOf, incidentsOf } from './detector.ts';

const MISMATCHES = {
  'needs TLS': { did: 'without TLS', because: 'requires it', fix: null },
  'has no TLS': { did: 'with TLS', because: 'does not use it', fix: null },
  'needs SASL': { did: 'without SASL', because: 'requires it', fix: 'withSasl' },
  'has no SASL': { did: 'with SASL', because: 'does not use it', fix: 'withoutSasl' },
} as const;

/** A client uses the wrong security protocol. After a TLS mismatch, its client ID is unknown. */
export const wrongListener: Detector = (evidence) => incidentsOf(evidence, 'listener').map(describe);

function describe({ client, listener, mismatch }: IncidentOf<'listener'>): Detection {
  const { did, because, fix } = MISMATCHES[mismatch];
  const isKnown = fix !== null;
  const tls = mismatch === 'needs TLS' ? 'on' : 'off';
  const change = isKnown ? `use ${termsOf(client)[fix]}` : `turn TLS ${tls} in the client`;
  const who = isKnown ? nameOf(client) : 'A client';
  const text = `${who} at ${client.host} connected ${did} to the listener ${listener}, which ${because}.`;
  const advice = `Connect to another listener's port, or ${change}.`;
  return found(isKnown ? client : undefined, { code: 'wrong-listener', status: 'warning', text, advice });
}
