/** The broker as a script sees it, and the recording of its responses. */
import type { Broker } from '../../harness/broker.ts';
import { type ApiName, Raw, type RequestOf, type ResponseOf } from '../../harness/raw/connection.ts';
import { comparable } from './compare.ts';

/**
 * Sends a request on a new connection.
 * @param what the name under which the response is compared, or `null` for a setup step
 * @param compared returns what to compare instead of the response
 */
export type Ask = <Api extends ApiName>(
  what: string | null,
  api: Api,
  version: number,
  body: NoInfer<RequestOf<Api>>,
  compared?: (response: ResponseOf<Api>) => unknown,
) => Promise<ResponseOf<Api>>;

export interface Target {
  readonly address: string;
  readonly ask: Ask;
  readonly askController: Ask;
  /** Sends all requests of `work` on one connection, to test state that the broker keeps per connection. */
  onOneConnection(work: (ask: Ask) => Promise<void>): Promise<void>;
  /** Records a value that the script has computed, so that it is compared like a response. */
  note(what: string, value: unknown): void;
}

export type Script = (target: Target) => Promise<void>;

/** Runs a script, and returns its named responses in order. */
export async function responsesTo(script: Script, { address, controllerAddress }: Broker) {
  const responses: [what: string, response: unknown][] = [];
  const askOn =
    (raw: Raw): Ask =>
    async (what, api, version, body, compared = (response) => response) => {
      // Apache Kafka closes the connection or stays silent after some malformed requests. That is compared too, and
      // scripts do not use the result of these requests.
      const response = (await raw.requestOrClosed(api, version, body).catch((error: Error) => {
        if (error.message.startsWith('no response')) return error.message;
        throw error;
      })) as ResponseOf<typeof api>;
      if (what !== null) responses.push([`${what} (${api} v${version})`, comparable(compared(response))]);
      return response;
    };
  const connected = async <T>(to: string, work: (ask: Ask) => Promise<T>) => {
    const raw = await Raw.connect(to);
    return work(askOn(raw)).finally(() => raw.close());
  };
  await script({
    address,
    ask: (...request) => connected(address, (ask) => ask(...request)),
    askController: (...request) => connected(controllerAddress, (ask) => ask(...request)),
    onOneConnection: (work) => connected(address, work),
    note: (what, value) => responses.push([what, value]),
  });
  return responses;
}
