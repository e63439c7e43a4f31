import { api, array, bytes, int8, int16, int32, string } from './table.ts';

export const ALTER_USER_SCRAM_CREDENTIALS = api({
  name: 'AlterUserScramCredentials',
  versions: '0',
  flexible: '0+',
  apiKey: 51,
  listeners: ['broker', 'controller'],
  request: {
    deletions: array('0+', {
      name: string('0+'),
      mechanism: int8('0+'),
    }),
    upsertions: array('0+', {
      name: string('0+'),
      mechanism: int8('0+'),
      iterations: int32('0+'),
      salt: bytes('0+'),
      saltedPassword: bytes('0+'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    results: array('0+', {
      user: string('0+'),
      errorCode: int16('0+'),
      errorMessage: string('0+', { nullable: '0+' }),
    }),
  },
});

export const [alterUserScramCredentialsRequest] = ALTER_USER_SCRAM_CREDENTIALS;
