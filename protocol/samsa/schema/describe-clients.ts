import type { ErrorName } from '../../errors.ts';
import { array, float64, int32, int64, string } from '../../schema/table.ts';
import { NULLABLE, oneOf, samsaApi } from './define.ts';

/** Lists the clients of the receiving broker. See `ConnectedClient`. */
export const DESCRIBE_CLIENTS = samsaApi({
  name: 'DescribeClients',
  versions: '0',
  request: {},
  response: {
    clients: array('0+', {
      clientId: string('0+'),
      library: string('0+', NULLABLE),
      principal: string('0+'),
      host: string('0+'),
      connections: int32('0+'),
      produces: array('0+', 'string'),
      consumes: array('0+', 'string'),
      groups: array('0+', 'string'),
      requestsPerSecond: float64('0+'),
      errors: array('0+', {
        api: string('0+'),
        error: oneOf<ErrorName>('0+'),
        count: int64('0+'),
        timestampMs: float64('0+'),
      }),
    }),
  },
});
