/** Finds the client properties that Samsa does not support, and whose absence would look like wrong credentials. */

const CONNECTION_KEY = /^(bootstrap|security|ssl|sasl|aws)\./;
/** Properties of the Java client and of librdkafka that change whom a client trusts, or what it presents. */
const IGNORED_KEY =
  /^(ssl\.(engine\..+|crl\.location|ca\.certificate\.stores)|https\.ca\..+|sasl\..+\.class|sasl\.oauthbearer\.(config|extensions))$/;
/** Samsa behaves like the classes of Apache Kafka and of Amazon MSK. */
const IMITATED_CLASS = /^(org\.apache\.kafka|software\.amazon\.msk)\./;

export function ignoredKeys(properties: ReadonlyMap<string, string>): string[] {
  return [...properties].flatMap(([key, value]) => (IGNORED_KEY.test(key) && !IMITATED_CLASS.test(value) ? key : []));
}

/** As in Kafka, `${name:…}` is a placeholder only if `config.providers` lists the name. It may be part of a password. */
export function whyUnresolved(key: string, value: string, properties: ReadonlyMap<string, string>): string | undefined {
  if (!CONNECTION_KEY.test(key)) return undefined;
  const providers = properties.get('config.providers')?.split(',') ?? [];
  const used = providers.map((name) => name.trim()).find((name) => value.includes(`\${${name}:`));
  if (used === undefined) return undefined;
  return `${key} uses the provider ${used} from config.providers, but Samsa does not support config providers. Set the value directly.`;
}
