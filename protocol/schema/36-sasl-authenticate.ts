import { api, bytes, int16, int64, string } from './table.ts';

export const SASL_AUTHENTICATE = api({
  name: 'SaslAuthenticate',
  versions: '0-2',
  flexible: '2+',
  apiKey: 36,
  listeners: ['broker', 'controller'],
  request: {
    authBytes: bytes('0+'),
  },
  response: {
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
    authBytes: bytes('0+'),
    sessionLifetimeMs: int64('1+', { default: 0, ignorable: true }),
  },
});

export const [saslAuthenticateRequest] = SASL_AUTHENTICATE;
