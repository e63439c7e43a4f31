import { api, array, int16, string } from './table.ts';

export const SASL_HANDSHAKE = api({
  name: 'SaslHandshake',
  versions: '0-1',
  flexible: 'none',
  apiKey: 17,
  listeners: ['broker', 'controller'],
  request: {
    mechanism: string('0+'),
  },
  response: {
    errorCode: int16('0+'),
    mechanisms: array('0+', 'string'),
  },
});

export const [saslHandshakeRequest] = SASL_HANDSHAKE;
