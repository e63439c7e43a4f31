/** The registry of authentication mechanisms, shared by the Kafka and HTTP listeners. */
import {
  type ScramMechanismName,
  saltPassword,
  scramMechanism,
  serverKeysOf,
} from '../../../../protocol/sasl/scram.ts';
import type { Clock } from '../../../common/platform/clock.ts';
import type { Logger } from '../../../common/platform/logging/logger.ts';
import type { Random } from '../../../common/platform/random.ts';
import type { HttpLogins, SaslExchange } from '../../../common/security/sasl-mechanism.ts';
import type { SaslMechanismConfig, SaslMechanismName } from '../../config/security/sasl-config.ts';
import { OAuthServer, type TokenCheck } from './oauth-server.ts';
import { PasswordLogins } from './password-logins.ts';
import { PlainServer } from './plain-server.ts';
import type { MetadataCredentials } from './scram-credentials.ts';
import { type ScramCredentials, ScramServer } from './scram-server.ts';
import type { EnabledMechanism } from './session.ts';
import { TokenLogins } from './token-logins.ts';

export interface MechanismPorts {
  readonly credentials: MetadataCredentials;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  /** Aborted when the listener stops. */
  readonly stopping: AbortSignal;
}

interface Mechanism {
  /** Returns a function that starts an authentication exchange on a Kafka listener. */
  exchanges(config: SaslMechanismConfig, ports: MechanismPorts): () => SaslExchange;
  /**
   * Creates the authenticator for HTTP listeners. Mechanisms that use the same function here share one HTTP
   * authentication scheme, and the function is called with the configs of all of them.
   */
  readonly overHttp: (configs: readonly SaslMechanismConfig[], ports: MechanismPorts) => HttpLogins;
}

const withPassword: Mechanism['overHttp'] = (mechanisms, ports) => new PasswordLogins({ ...ports, mechanisms });

const mechanisms: Readonly<Record<SaslMechanismName, Mechanism>> = {
  PLAIN: {
    exchanges:
      ({ users }) =>
      () =>
        new PlainServer(users),
    overHttp: withPassword,
  },
  'SCRAM-SHA-256': scram('SCRAM-SHA-256'),
  'SCRAM-SHA-512': scram('SCRAM-SHA-512'),
  OAUTHBEARER: {
    exchanges(config, ports) {
      const check = tokenCheck(config, ports);
      return () => new OAuthServer(check);
    },
    overHttp: ([config], ports) => new TokenLogins(tokenCheck(config!, ports), ports.clock),
  },
};

/** A listener's mechanisms by name, in the order that Kafka lists them (Java `HashSet` iteration order). */
export function enabledMechanisms(
  configs: readonly SaslMechanismConfig[],
  ports: MechanismPorts,
): Map<string, EnabledMechanism> {
  const inOrder = configs.toSorted((a, b) => Number(a.name === 'SCRAM-SHA-256') - Number(b.name === 'SCRAM-SHA-256'));
  return new Map(
    inOrder.map((config) => [
      config.name,
      { maxReauthMs: config.maxReauthMs, begin: mechanisms[config.name].exchanges(config, ports) },
    ]),
  );
}

/** Creates one HTTP authenticator for each `Authorization` scheme that these mechanisms support. */
export function httpLogins(configs: readonly SaslMechanismConfig[], ports: MechanismPorts): HttpLogins[] {
  const byScheme = Map.groupBy(configs, ({ name }) => mechanisms[name].overHttp);
  return Array.from(byScheme, ([open, ofScheme]) => open(ofScheme, ports));
}

const SALT_BYTES = 16;

function scram(name: ScramMechanismName): Mechanism {
  const mechanism = scramMechanism(name);
  const verifierOf = (password: string, salt: Buffer, iterations = mechanism.minIterations) => ({
    ...serverKeysOf(mechanism, saltPassword(mechanism, password, salt, iterations)),
    salt,
    iterations,
  });
  return {
    exchanges({ users }, { credentials, random }) {
      const configured = new Map(
        Array.from(users, ([user, password]) => [user, verifierOf(password, random.bytes(SALT_BYTES))]),
      );
      const known: ScramCredentials = {
        user: (_, user) => configured.get(user) ?? credentials.user(mechanism, user),
        token: (_, tokenId) => credentials.token(mechanism, tokenId),
        revocationOf: (_, user) => (configured.has(user) ? undefined : credentials.revocationOf(mechanism, user)),
      };
      return () => new ScramServer(mechanism, known, random);
    },
    overHttp: withPassword,
  };
}

/** Creates the function that validates OAuth tokens. The JWT library is not loaded until the first token arrives. */
function tokenCheck({ oauth }: SaslMechanismConfig, ports: MechanismPorts): TokenCheck {
  let loaded: Promise<TokenCheck> | undefined;
  return async (token) => {
    loaded ??= import('./oauth/tokens.ts').then((tokens) => tokens.tokenCheck(oauth!, ports));
    return (await loaded)(token);
  };
}
