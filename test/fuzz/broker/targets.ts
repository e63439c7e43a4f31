import type { FuzzRandom } from '../support.ts';
import type { BrokerProcess } from './broker-process.ts';
import { hostileBodies, http, websocket } from './http.ts';
import { sasl, tls } from './logins.ts';
import { batches, blind, compressed, hostileFields, requests } from './requests.ts';

/** Runs one fuzzing round against a broker. Rejects if a response is wrong or missing. */
export type Target = (broker: BrokerProcess, random: FuzzRandom) => Promise<void>;

export const targets = {
  requests,
  batches,
  compressed,
  sasl,
  tls,
  http,
  websocket,
  hostileFields,
  hostileBodies,
  blind,
} satisfies Record<string, Target>;
