import { TAGS } from '../samsa/tags.ts';
import { api, bytes, int16, int64, nestedMessage, string } from './table.ts';

export const ENVELOPE = api({
  name: 'Envelope',
  versions: '0',
  flexible: '0+',
  apiKey: 58,
  listeners: ['controller'],
  request: {
    requestData: bytes('0+'),
    requestPrincipal: bytes('0+', { nullable: '0+' }),
    clientHostAddress: bytes('0+'),
    /** Samsa extension. The listener on which the broker received the request, for the audit log. */
    clientListener: string('0+', { tagged: '0+', tag: TAGS.clientListener, ignorable: true }),
  },
  response: {
    responseData: nestedMessage('0+', { nullable: '0+', default: null }),
    errorCode: int16('0+'),
    /**
     * Samsa extension. The metadata log offset that a broker must reach in order to see the changes made by the
     * forwarded request. The broker waits until it has caught up to this offset before responding to its client. Apache
     * Kafka never sends this field, and ignores it if it receives it.
     */
    metadataOffset: int64('0+', { tagged: '0+', tag: TAGS.metadataOffset, default: -1, ignorable: true }),
  },
});

export const [envelopeRequest] = ENVELOPE;
