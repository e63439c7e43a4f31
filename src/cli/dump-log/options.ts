/** Validates the command line and converts it to options. */

import { withoutUnit } from '../../common/config/units.ts';
import { UsageError } from '../commands/arguments.ts';
import {
  type BytesDecoder,
  bytesDecoders,
  clusterMetadataDecoder,
  type Decoder,
  offsetsDecoder,
  plainDecoder,
  remoteLogMetadataDecoder,
  shareGroupStateDecoder,
  transactionLogDecoder,
} from './decoders.ts';
import type { LogOptions } from './log-file.ts';
import type { IndexOptions } from './offset-index-file.ts';

/** The flags of `samsa dump-log`, as parsed by commander. */
export interface DumpLogFlags {
  readonly files?: string;
  readonly printDataLog?: boolean;
  readonly deepIteration?: boolean;
  readonly skipRecordMetadata?: boolean;
  readonly maxBytes?: string;
  readonly maxMessageSize?: string;
  readonly indexSanityCheck?: boolean;
  readonly verifyIndexOnly?: boolean;
  readonly keyDecoderClass?: string;
  readonly valueDecoderClass?: string;
  readonly offsetsDecoder?: boolean;
  readonly transactionLogDecoder?: boolean;
  readonly clusterMetadataDecoder?: boolean;
  readonly remoteLogMetadataDecoder?: boolean;
  readonly shareGroupStateDecoder?: boolean;
  /** Whether to print each file's validation result. Set to false by `--no-verdict`. */
  readonly verdict?: boolean;
}

export interface DumpOptions extends LogOptions, IndexOptions {
  readonly paths: readonly string[];
  readonly withVerdict: boolean;
}

const MAX_INT = 2 ** 31 - 1;

export function dumpOptions(files: readonly string[], flags: DumpLogFlags): DumpOptions {
  const listed = flags.files?.split(',').filter((path) => path !== '') ?? [];
  const paths = [...files, ...listed];
  if (paths.length === 0) throw new UsageError('no file specified; usage: samsa dump-log FILE…');
  const decoder = decoderOf(flags);
  const maxBytes = wholeNumber('--max-bytes', flags.maxBytes);
  wholeNumber('--max-message-size', flags.maxMessageSize);
  return {
    paths,
    decoder,
    isDeepIteration: flags.deepIteration === true || decoder !== undefined,
    skipRecordMetadata: flags.skipRecordMetadata === true,
    maxBytes: maxBytes === undefined || maxBytes === MAX_INT ? Number.POSITIVE_INFINITY : maxBytes,
    indexSanityCheck: flags.indexSanityCheck === true,
    verifyIndexOnly: flags.verifyIndexOnly === true,
    withVerdict: flags.verdict !== false,
  };
}

/**
 * Selects the record decoder. If the flags specify several decoders, the one that is checked first below is used, as in
 * `kafka-dump-log`.
 */
function decoderOf(flags: DumpLogFlags): Decoder | undefined {
  if (flags.offsetsDecoder === true) return offsetsDecoder();
  if (flags.transactionLogDecoder === true) return transactionLogDecoder();
  if (flags.clusterMetadataDecoder === true) return clusterMetadataDecoder();
  if (flags.remoteLogMetadataDecoder === true) return remoteLogMetadataDecoder();
  if (flags.shareGroupStateDecoder === true) return shareGroupStateDecoder();
  const { keyDecoderClass, valueDecoderClass } = flags;
  if (flags.printDataLog !== true && keyDecoderClass === undefined && valueDecoderClass === undefined) return undefined;
  return plainDecoder(bytesDecoder(keyDecoderClass), bytesDecoder(valueDecoderClass));
}

function bytesDecoder(className = 'StringDecoder'): BytesDecoder {
  const found = bytesDecoders.get(className.slice(className.lastIndexOf('.') + 1));
  if (found !== undefined) return found;
  const known = [...bytesDecoders.keys()].join(', ');
  throw new UsageError(`${className} is not a known decoder; use one of ${known}`);
}

function wholeNumber(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const digits = withoutUnit(text, 'bytes');
  const value = Number(digits);
  if (/^\d+$/.test(digits) && value <= MAX_INT) return value;
  throw new UsageError(`${option} is "${text}"; it must be a whole number up to ${MAX_INT}`);
}
