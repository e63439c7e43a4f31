import { api, array, bool, int16, int32, string, uint16, uuid } from './table.ts';

export const CONTROLLER_REGISTRATION = api({
  name: 'ControllerRegistration',
  versions: '0',
  flexible: '0+',
  apiKey: 70,
  listeners: ['controller'],
  request: {
    controllerId: int32('0+'),
    incarnationId: uuid('0+'),
    zkMigrationReady: bool('0+'),
    listeners: array('0+', {
      name: string('0+', { mapKey: true }),
      host: string('0+'),
      port: uint16('0+'),
      securityProtocol: int16('0+'),
    }),
    features: array('0+', {
      name: string('0+', { mapKey: true }),
      minSupportedVersion: int16('0+'),
      maxSupportedVersion: int16('0+'),
    }),
  },
  response: {
    throttleTimeMs: int32('0+'),
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+' }),
  },
});

export const [controllerRegistrationRequest, controllerRegistrationResponse] = CONTROLLER_REGISTRATION;
