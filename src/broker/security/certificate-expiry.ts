import { X509Certificate } from 'node:crypto';
import type { Finding } from '../../../protocol/samsa/broker-reports.ts';
import type { Clock, Timer } from '../../common/platform/clock.ts';
import type { Logger } from '../../common/platform/logging/logger.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const WARNING_PERIOD_MS = 30 * DAY_MS;
/**
 * Expiry warnings are not logged until at most this fraction of the certificate's lifetime remains. Renewal tools
 * typically renew a certificate earlier, when a third of its lifetime remains.
 */
const WARNING_SHARE_OF_LIFETIME = 1 / 4;
const ADVICE = 'Renew it. The node reloads a changed keystore file within a minute.';
const REFUSAL_ADVICE =
  'Correct the files before you restart this node alone. It loads them as soon as they are usable.';

export interface TrackedCertificate {
  readonly listener: string;
  readonly subject: string;
  readonly serialNumber: string;
  readonly expiresMs: number;
}

interface Tracked extends TrackedCertificate {
  nextWarningMs: number;
  readonly warnFromMs: number;
}

/**
 * Tracks the expiry dates of the certificates in a node's keystores, and the renewals that it has refused. Reports them
 * in the log, as a metric, in health checks and to `samsa doctor`.
 */
export class CertificateExpiry {
  readonly #nodeId: number;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #byListener = new Map<string, { readonly pem: string; readonly chain: readonly Tracked[] }>();
  /** Why the new TLS files are not in use, by listener. */
  readonly #refusals = { inbound: new Map<string, string>(), outbound: new Map<string, string>() };
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(nodeId: number, clock: Clock, logger: Logger) {
    this.#nodeId = nodeId;
    this.#clock = clock;
    this.#logger = logger;
  }

  get all(): TrackedCertificate[] {
    return this.#tracked();
  }

  /**
   * Starts tracking a listener's certificate chain in place of its previous one, and warns immediately if any
   * certificate in the chain expires soon.
   */
  track(listener: string, pem: string): void {
    if (this.#isClosed || this.#byListener.get(listener)?.pem === pem) return;
    const chain = pem.split(/(?=-----BEGIN )/).filter((block) => block.startsWith('-----BEGIN CERTIFICATE-----'));
    this.#byListener.set(listener, { pem, chain: [...new Set(chain)].map((block) => parse(listener, block)) });
    this.#check();
  }

  /** Why each listener keeps its previous TLS files, for connections in either direction. */
  get refusals(): ReadonlyMap<string, string> {
    return new Map([...this.#refusals.outbound, ...this.#refusals.inbound]);
  }

  /** Runs `reload` and records its outcome. A failed reload is retried, so each reason is logged only once. */
  async attempt(listener: string, direction: 'inbound' | 'outbound', reload: () => Promise<void>): Promise<void> {
    const refusals = this.#refusals[direction];
    try {
      await reload();
      refusals.delete(listener);
    } catch (err) {
      const reason = err instanceof Error ? err.message : String(err);
      if (refusals.get(listener) === reason) return;
      refusals.set(listener, reason);
      const what = direction === 'inbound' ? 'listener certificates' : 'certificates for connections to other nodes';
      this.#logger.warn({ listener, err }, `the new ${what} are invalid; keeping the previous ones`);
    }
  }

  findings(): Finding[] {
    const nowMs = this.#clock.now();
    const expiring = this.#tracked().flatMap((each) => (nowMs < each.warnFromMs ? [] : [this.#finding(each, nowMs)]));
    const refused = [...this.refusals].map(([listener, reason]): Finding => {
      const text = `node ${this.#nodeId} has refused the new TLS files of listener ${listener}: ${reason}`;
      return { status: 'warning', text, advice: REFUSAL_ADVICE };
    });
    return [...refused, ...expiring];
  }

  /** The messages omit the subjects, because `/health` is unauthenticated. */
  problems(): string[] {
    const expired = this.#tracked().filter(({ expiresMs }) => this.#clock.now() > expiresMs);
    const problems = expired.map(
      ({ listener, expiresMs }) =>
        `a certificate of listener ${listener} expired at ${new Date(expiresMs).toISOString()}. ${ADVICE}`,
    );
    for (const listener of this.refusals.keys()) {
      problems.push(`the new TLS files of listener ${listener} were refused; see the log. ${REFUSAL_ADVICE}`);
    }
    return problems;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #tracked(): Tracked[] {
    return [...this.#byListener.values()].flatMap(({ chain }) => chain);
  }

  /** Runs hourly, and warns about each expiring certificate once per day. */
  #check(): void {
    const nowMs = this.#clock.now();
    for (const each of this.#tracked()) {
      if (nowMs < each.nextWarningMs) continue;
      each.nextWarningMs = nowMs + DAY_MS;
      this.#logger.warn({ listener: each.listener }, `${this.#finding(each, nowMs).text}. ${ADVICE}`);
    }
    this.#timer?.cancel();
    this.#timer = this.#clock.after(HOUR_MS, () => this.#check(), 'upkeep');
  }

  #finding({ listener, subject, expiresMs }: Tracked, nowMs: number): Finding {
    const hasExpired = nowMs > expiresMs;
    const when = `${hasExpired ? 'expired' : 'expires'} at ${new Date(expiresMs).toISOString()}`;
    const text = `the certificate "${subject}" of listener ${listener} on node ${this.#nodeId} ${when}`;
    return { status: hasExpired ? 'problem' : 'warning', text, advice: ADVICE };
  }
}

function parse(listener: string, pem: string): Tracked {
  // Node's `X509Certificate` returns undefined if the subject is empty.
  const { subject = '', serialNumber, validFrom, validTo } = new X509Certificate(pem);
  const expiresMs = Date.parse(validTo);
  const lifetimeMs = expiresMs - Date.parse(validFrom);
  const warnFromMs = expiresMs - Math.min(WARNING_PERIOD_MS, lifetimeMs * WARNING_SHARE_OF_LIFETIME);
  const name = subject.replaceAll('\n', ', ');
  return { listener, subject: name, serialNumber, expiresMs, warnFromMs, nextWarningMs: warnFromMs };
}
